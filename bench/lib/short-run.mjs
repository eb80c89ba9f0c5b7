const OWN = 'nestjs-redis-lock';
const FASTEST = ['redis-semaphore', '@verrou/core'];
const PEERS = [...FASTEST, '@sesamecare-oss/redlock', 'redlock-universal'];
const CONTENDED = [OWN, 'baseline', ...PEERS];

/**
 * What runs by default, by workload: the libraries that the README compares, and the fastest other peer.
 *
 * @type {Record<string, string[]>}
 */
export const SHORT_RUN = {
  single: [OWN, 'floor', ...PEERS],
  'own-keys-8': [OWN, 'floor', ...FASTEST],
  'own-keys': [OWN, 'floor', ...PEERS, 'simple-redis-mutex', '@redis-kit/lock'],
  distant: [OWN, `${OWN}, background release`, 'floor', ...FASTEST],
  route: [OWN, `${OWN}, http: false`, 'redis-semaphore'],
  'burst-200': [...CONTENDED, 'simple-redis-mutex'],
  'sustained-200': CONTENDED,
  processes: CONTENDED,
  wake: [...CONTENDED, 'simple-redis-mutex'],
  nodes: [`${OWN}, 5 nodes`, 'a bare majority'],
};
