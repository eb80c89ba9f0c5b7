import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { PROTOCOL_VERSION } from '../../libs/redis-lock/src/store/layout.js';
import { publishedScripts } from '../support/inspecting/published-scripts.js';
import { digestsIn } from '../support/inspecting/scripts.js';

const require = createRequire(import.meta.url);
const { protocol, scripts } = publishedScripts();
const folder = dirname(require.resolve('nestjs-redis-lock/lua/index.json'));

describe('The published scripts', () => {
  test('are exactly those that the library sends, byte for byte', async () => {
    const sent = [...(await digestsIn('redis')), ...(await digestsIn('redlock'))];
    const published = Object.values(scripts).map(({ file }) =>
      createHash('sha1')
        .update(readFileSync(require.resolve(`nestjs-redis-lock/lua/${file}`)))
        .digest('hex'),
    );
    expect(published.sort()).toEqual(sent.sort());
    expect(
      Object.values(scripts)
        .map(({ sha1 }) => sha1)
        .sort(),
    ).toEqual(published);
  });

  test('are exactly the files that the index names', () => {
    const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.lua'));
    expect(files.sort()).toEqual(
      Object.values(scripts)
        .map(({ file }) => join(file))
        .sort(),
    );
  });

  test('come with the version of the protocol, their keys and their arguments', () => {
    expect(protocol).toBe(PROTOCOL_VERSION);
    expect(scripts['acquire']).toMatchObject({
      keys: ['lock', 'queue', 'fence'],
      args: ['member', 'leaseMs', 'notAfterUs'],
      optional: ['arrival', 'mark'],
      description: expect.stringMatching(/^Makes a member the owner[^]*ARGV[^]*Reply: /),
    });
    expect(scripts['release']?.optional).toEqual(['successor', 'successorLeaseMs', 'arrival', 'mark']);
    expect(scripts['describe-all']?.repeats).toBe(true);
  });

  test.each(Object.entries(scripts))('%s uses exactly the keys and arguments that it declares', (name, script) => {
    const text = readFileSync(join(folder, script.file), 'utf8');
    const highest = (of: string): number =>
      Math.max(0, ...[...text.matchAll(new RegExp(`\\b${of}\\[(\\d+)\\]`, 'g'))].map(([, number]) => Number(number)));
    // A batch gives each call its own KEYS and ARGV. Other scripts on several locks compute their indexes.
    const called = ['acquire', 'release', 'renew', 'claim', 'finish', 'share-acquire', 'share-release'].map(
      (each) => scripts[name.replace(/batch$/, each)] ?? script,
    );
    expect(highest('KEYS')).toBeLessThanOrEqual(Math.max(...called.map(({ keys }) => keys.length)));
    const counts = called.map(({ repeats, args, optional }) => (repeats ? 0 : args.length + (optional?.length ?? 0)));
    expect(highest('ARGV')).toBe(Math.max(...counts));
  });
});
