const OWN = 'nestjs-redis-lock';
const FASTEST = ['redis-semaphore', '@verrou/core'];
const IN_README = ['redis-semaphore', '@sesamecare-oss/redlock', 'redlock-universal', '@verrou/core'];
const CONTENDED = [OWN, ...IN_README];
const SEMAPHORES = [`${OWN}, semaphore`, 'redis-semaphore, Semaphore'];
const ON_NODES = [`${OWN}, 5 nodes`, 'a bare majority', 'redis-semaphore, RedlockMutex'];

/**
 * What runs by default, by workload: the libraries that the README compares, and the fastest other peer. A baseline runs
 * wherever this library does.
 */
export const SHORT_RUN: Record<string, string[]> = {
  single: [OWN, 'floor', ...IN_README],
  'own-keys-8': [OWN, 'floor', ...FASTEST],
  'own-keys': [OWN, `${OWN}, metrics`, 'floor', ...IN_README, 'simple-redis-mutex', '@redis-kit/lock'],
  'own-keys-held': [OWN, 'floor', ...IN_README],
  'own-keys-semaphore': SEMAPHORES,
  'own-keys-cluster': [OWN, 'redis-semaphore'],
  'own-keys-nodes': ON_NODES,
  'semaphores-in-use': SEMAPHORES,
  'semaphore-in-use': SEMAPHORES,
  readers: [`${OWN}, readers`, 'redis-semaphore, a large Semaphore'],
  coalesce: [`${OWN}, coalesce`, 'redis-semaphore, a shared promise'],
  distant: [OWN, `${OWN}, background release`, 'floor', ...FASTEST],
  route: [OWN, ...IN_README],
  'route-fastify': [OWN, ...IN_README],
  'plain-route': [OWN, 'redis-semaphore'],
  'plain-route-fastify': [OWN, 'redis-semaphore'],
  handler: [OWN, ...FASTEST],
  'handler-fastify': [OWN, ...FASTEST],
  idempotent: [OWN, '@node-idempotency/nestjs'],
  'idempotent-fastify': [OWN, '@node-idempotency/nestjs'],
  'idempotent-10kb': [OWN, '@node-idempotency/nestjs'],
  replay: [OWN, '@node-idempotency/nestjs'],
  'burst-200': [...CONTENDED, 'simple-redis-mutex'],
  'sustained-200': CONTENDED,
  processes: CONTENDED,
  'distant-processes': [OWN, 'redis-semaphore'],
  'distant-workers': [OWN, 'redis-semaphore'],
  wake: [...CONTENDED, 'simple-redis-mutex'],
  nodes: ON_NODES,
  replicated: [OWN, `${OWN}, replicas`],
};
