const OWN = 'nestjs-redis-lock';
const FASTEST = ['redis-semaphore', '@verrou/core'];
const PEERS = [...FASTEST, '@sesamecare-oss/redlock', 'redlock-universal'];
const CONTENDED = [OWN, 'baseline', ...PEERS];

/**
 * What runs by default, by workload: the libraries that the README compares, and the fastest other peer.
 *
 * @type {Record<string, { rounds: number, names: string[] } | undefined>}
 */
export const SHORT_RUN = {
  single: { rounds: 5, names: [OWN, 'floor', ...PEERS] },
  'own-keys-8': { rounds: 5, names: [OWN, 'floor', ...FASTEST] },
  'own-keys': { rounds: 5, names: [OWN, 'floor', ...PEERS, 'simple-redis-mutex', '@redis-kit/lock'] },
  distant: { rounds: 3, names: [OWN, `${OWN}, background release`, 'floor', ...FASTEST] },
  route: { rounds: 3, names: [OWN, 'redis-semaphore'] },
  'burst-200': { rounds: 3, names: [...CONTENDED, 'simple-redis-mutex'] },
  'sustained-200': { rounds: 3, names: CONTENDED },
  processes: { rounds: 3, names: CONTENDED },
  wake: { rounds: 3, names: [...CONTENDED, 'simple-redis-mutex'] },
  nodes: { rounds: 3, names: [`${OWN}, 5 nodes`, 'a bare majority'] },
};
