// Checks that `require` and `import` in one process load the same copy of the library.
const assert = require('node:assert');
const required = require('nestjs-redis-lock');
const requiredTesting = require('nestjs-redis-lock/testing');

void (async () => {
  const imported = await import('nestjs-redis-lock');
  const importedTesting = await import('nestjs-redis-lock/testing');
  assert.strictEqual(required.LockService, imported.LockService);
  assert.strictEqual(required.LockError, imported.LockError);
  assert.strictEqual(require('nestjs-redis-lock/core').LockError, imported.LockError);
  assert.strictEqual(require('nestjs-redis-lock/store').LockUnavailableError, imported.LockUnavailableError);
  assert.strictEqual((await import('nestjs-redis-lock/store')).LockUnavailableError, required.LockUnavailableError);
  assert.strictEqual(requiredTesting.storeContract, importedTesting.storeContract);
})();
