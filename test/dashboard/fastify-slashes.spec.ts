import { describe, expect, test } from '@jest/globals';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { RedisLockModule } from 'nestjs-redis-lock';
import { dashboard } from './support/dashboard-app.js';

describe('The dashboard on Fastify', () => {
  test.each([{}, { ignoreTrailingSlash: true }, { ignoreDuplicateSlashes: true }])(
    'is served with and without a trailing slash, but not below its path, with %j',
    async (routerOptions) => {
      const imports = [RedisLockModule.forRoot({ store: 'memory' }), dashboard()];
      const module = await Test.createTestingModule({ imports }).compile();
      const app = module.createNestApplication(new FastifyAdapter({ routerOptions, forceCloseConnections: true }));
      await app.listen(0, '127.0.0.1');
      const url = await app.getUrl();
      const paths = ['/locks', '/locks/', '/locks/below', '/locks/below/?file=page.js', '/lock'];
      const statuses = await Promise.all(paths.map(async (path) => (await fetch(url + path)).status));
      await app.close();
      expect(statuses).toEqual([200, 200, 404, 404, 404]);
    },
  );
});
