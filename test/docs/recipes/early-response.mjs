// A node that serves the controller of a compiled block. The block's work never ends.
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { RedisLockModule } from 'nestjs-redis-lock';
import { say } from '../../support/processes/say.mjs';

/** @type {{ url: string, prefix: string, block: string }} */
const { url, prefix, block } = JSON.parse(process.argv[2] ?? '{}');

Object.assign(globalThis, { refreshPreview: async () => new Promise(() => say('working')) });
/** @type {{ PreviewsController: import('@nestjs/common').Type }} */
const { PreviewsController } = await import(block);

class App {}
Module({
  imports: [RedisLockModule.forRoot({ connection: url, prefix, wait: '500ms', commandTimeout: '30s' })],
  controllers: [PreviewsController],
})(App);
const logger = {
  log() {},
  warn() {},
  error: (/** @type {unknown} */ error) => say('logged', { error: String(error) }),
};
const app = await NestFactory.create(App, { logger });
await app.listen(0, '127.0.0.1');
say('listening', { url: await app.getUrl() });
