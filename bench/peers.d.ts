// Only the benchmark installs these packages, and `npm run typecheck` must pass without them.
declare module '@node-idempotency/nestjs';
declare module '@redis-kit/lock';
declare module '@sesamecare-oss/redlock';
declare module '@verrou/core';
declare module '@verrou/core/drivers/redis';
declare module 'redis';
declare module 'redlock-universal';
declare module 'simple-redis-mutex';
declare module 'undici' {
  export * from 'undici-types';
}
