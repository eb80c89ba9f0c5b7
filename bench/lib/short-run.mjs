const OWN = 'nestjs-redis-lock';
const FASTEST = ['redis-semaphore', '@verrou/core'];
const IN_README = ['redis-semaphore', '@sesamecare-oss/redlock', 'redlock-universal', '@verrou/core'];
const CONTENDED = [OWN, 'baseline', ...IN_README];

/**
 * What runs by default, by workload: the libraries that the README compares, and the fastest other peer.
 *
 * @type {Record<string, string[]>}
 */
export const SHORT_RUN = {
  single: [OWN, 'floor', ...IN_README],
  'own-keys-8': [OWN, 'floor', ...FASTEST],
  'own-keys': [OWN, 'floor', ...IN_README, 'simple-redis-mutex', '@redis-kit/lock'],
  distant: [OWN, `${OWN}, background release`, 'floor', ...FASTEST],
  route: [OWN, ...IN_README],
  'route-fastify': [OWN, ...IN_README],
  'plain-route': [OWN, 'redis-semaphore'],
  'plain-route-fastify': [OWN, 'redis-semaphore'],
  'burst-200': [...CONTENDED, 'simple-redis-mutex'],
  'sustained-200': CONTENDED,
  processes: CONTENDED,
  'distant-processes': [OWN, 'baseline', 'redis-semaphore'],
  wake: [...CONTENDED, 'simple-redis-mutex'],
  nodes: [`${OWN}, 5 nodes`, 'a bare majority'],
  replicated: [OWN, `${OWN}, replicas`, 'baseline, replicas'],
};
