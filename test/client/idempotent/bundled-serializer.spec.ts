import 'reflect-metadata';
import { createRequire } from 'node:module';
import { runInThisContext } from 'node:vm';
import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import type * as Transformer from 'class-transformer';
import { createLockClient } from 'nestjs-redis-lock/core';

/** The package's own bundle, which no module cache knows. */
function loadBundle(): typeof Transformer {
  const path = createRequire(import.meta.url).resolve('class-transformer/bundles/class-transformer.umd.js');
  const exports = {};
  const load = runInThisContext(`(function (exports, module) {${readFileSync(path, 'utf8')}\n})`) as Function;
  load(exports, {});
  return exports as typeof Transformer;
}

test('With class-transformer in a bundle, a repeat has its fields, but refuses to be serialized', async () => {
  const { Exclude, instanceToPlain } = loadBundle();
  class User {
    id = 1;
    @Exclude() password = 'secret';
  }
  class Guest extends User {
    toJSON(): object {
      return { password: this.password };
    }
  }
  await using locks = createLockClient({ store: 'memory' });
  for (const user of [new User(), new Guest()]) {
    const signUp = async (): Promise<User[]> => locks.idempotent(user.constructor.name, () => [user]);
    expect(instanceToPlain(await signUp())).toEqual([{ id: 1 }]);
    const repeat = await signUp();
    expect([repeat[0]?.password, JSON.stringify(repeat)]).toEqual(['secret', JSON.stringify([user])]);
    expect(() => instanceToPlain(repeat)).toThrow(expect.objectContaining({ code: 'LOCK_ANSWER_NOT_KEPT' }));
  }
});
