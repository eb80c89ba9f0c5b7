const OWN = 'nestjs-redis-lock';
const RATE = 'opsPerSecond';
const CPU = 'ownCpuUsPerOp';
const REDIS_CPU = 'redisCpuUsPerOp';
const SEMAPHORES = { [OWN]: `${OWN}, semaphore`, 'redis-semaphore': 'redis-semaphore, Semaphore' };
const ON_NODES = {
  [OWN]: `${OWN}, 5 nodes`,
  floor: 'a bare majority',
  'redis-semaphore': 'redis-semaphore, RedlockMutex',
};

/**
 * The rows of figures in the manual and the README, which are found by their labels. `instead` names the competitors that
 * fill a row's columns, where they aren't those in the table's head.
 */
export const PAGE_ROWS: [
  english: string,
  chinese: string,
  work: string,
  figure: string,
  instead?: Record<string, string>,
][] = [
  ['Locks/s: one caller, free keys', '每秒加锁：单个调用者，空闲键', 'single', RATE],
  ['Locks/s: 8 callers, a key each', '每秒加锁：8 个调用者，各用一个键', 'own-keys-8', RATE],
  ['Locks/s: 64 callers, a key each', '每秒加锁：64 个调用者，各用一个键', 'own-keys', RATE],
  [
    'The same with OpenTelemetry metrics',
    '同上，启用 OpenTelemetry 指标',
    'own-keys',
    RATE,
    { [OWN]: `${OWN}, metrics` },
  ],
  ['Redis CPU per lock, µs: 64 callers', '每把锁的 Redis CPU，µs：64 个调用者', 'own-keys', REDIS_CPU],
  ['Commands per lock: 64 callers', '每把锁的命令数：64 个调用者', 'own-keys', 'requestsPerOp'],
  ['Time to the result, ms: 1 ms round trip', '得到结果的时间，ms：往返 1 ms', 'distant', 'msPerOp'],
  [
    "The same with `release: 'background'`",
    "同上，使用 `release: 'background'`",
    'distant',
    'msPerOp',
    { [OWN]: `${OWN}, background release` },
  ],
  ['Locks/s: 64 callers, 1 ms round trip', '每秒加锁：64 个调用者，往返 1 ms', 'replicated', RATE],
  [
    'The same with `replicas: { ack: 1 }`',
    '同上，使用 `replicas: { ack: 1 }`',
    'replicated',
    RATE,
    { [OWN]: `${OWN}, replicas` },
  ],
  ['Requests/s: a locked route on Express', '每秒请求：Express 上加锁的路由', 'route', RATE],
  ['Requests/s: a locked route on Fastify', '每秒请求：Fastify 上加锁的路由', 'route-fastify', RATE],
  ['CPU per request, µs: locked, on Express', '每个请求的 CPU，µs：加锁，Express', 'route', CPU],
  ['CPU per request, µs: locked, on Fastify', '每个请求的 CPU，µs：加锁，Fastify', 'route-fastify', CPU],
  ['CPU per request, µs: no lock, on Express', '每个请求的 CPU，µs：不加锁，Express', 'plain-route', CPU],
  ['CPU per request, µs: no lock, on Fastify', '每个请求的 CPU，µs：不加锁，Fastify', 'plain-route-fastify', CPU],
  [
    'CPU per request, µs: `@LockedHandler`, on Express',
    '每个请求的 CPU，µs：`@LockedHandler`，Express',
    'handler',
    CPU,
  ],
  [
    'CPU per request, µs: `@LockedHandler`, on Fastify',
    '每个请求的 CPU，µs：`@LockedHandler`，Fastify',
    'handler-fastify',
    CPU,
  ],
  [
    'CPU per request, µs: `@IdempotentHandler`, on Express',
    '每个请求的 CPU，µs：`@IdempotentHandler`，Express',
    'idempotent',
    CPU,
  ],
  [
    'CPU per request, µs: `@IdempotentHandler`, on Fastify',
    '每个请求的 CPU，µs：`@IdempotentHandler`，Fastify',
    'idempotent-fastify',
    CPU,
  ],
  ['The same on Fastify, with 10 kB each way', '同上，Fastify，请求和响应各 10 kB', 'idempotent-10kb', CPU],
  ['The same on Fastify, for a replay', '同上，Fastify，重放', 'replay', CPU],
  [
    'Redis CPU per request, µs: locked, on Fastify',
    '每个请求的 Redis CPU，µs：加锁，Fastify',
    'route-fastify',
    REDIS_CPU,
  ],
  [
    'Redis CPU per request, µs: idempotent, on Fastify',
    '每个请求的 Redis CPU，µs：幂等，Fastify',
    'idempotent-fastify',
    REDIS_CPU,
  ],
  ['Locks/s: 64 callers, a key each, held 1 ms', '每秒加锁：64 个调用者，各用一个键，持有 1 ms', 'own-keys-held', RATE],
  [
    'Locks/s: 64 callers, a semaphore each, held 1 ms',
    '每秒加锁：64 个调用者，各用一个信号量，持有 1 ms',
    'own-keys-semaphore',
    RATE,
    SEMAPHORES,
  ],
  [
    'Locks/s: 16 semaphores, 4 callers each, held 1 ms',
    '每秒加锁：16 个信号量，各有 4 个调用者，持有 1 ms',
    'semaphores-in-use',
    RATE,
    SEMAPHORES,
  ],
  [
    'Locks/s: one semaphore, 4 callers, held 1 ms',
    '每秒加锁：一个信号量，4 个调用者，持有 1 ms',
    'semaphore-in-use',
    RATE,
    SEMAPHORES,
  ],
  [
    'Locks/s: 16 read locks, 4 callers each, held 1 ms',
    '每秒加锁：16 把读锁，各有 4 个调用者，持有 1 ms',
    'readers',
    RATE,
    { [OWN]: `${OWN}, readers`, 'redis-semaphore': 'redis-semaphore, a large Semaphore' },
  ],
  [
    'Calls/s: 64 callers with `coalesce`',
    '每秒调用：64 个调用者，使用 `coalesce`',
    'coalesce',
    RATE,
    { [OWN]: `${OWN}, coalesce`, 'redis-semaphore': 'redis-semaphore, a shared promise' },
  ],
  ['Locks/s: 64 callers, Cluster of 3 masters', '每秒加锁：64 个调用者，3 个主节点的集群', 'own-keys-cluster', RATE],
  [
    'Locks/s: 64 callers, Redlock on 5 servers',
    '每秒加锁：64 个调用者，5 台服务器的 Redlock',
    'own-keys-nodes',
    RATE,
    ON_NODES,
  ],
  ['Locks/s: one caller, Redlock on 5 servers', '每秒加锁：单个调用者，5 台服务器的 Redlock', 'nodes', RATE, ON_NODES],
  [
    'Locks/s: one key, a burst of 200 callers, held 1 ms',
    '每秒加锁：同一个键，200 个调用者突发，持有 1 ms',
    'burst-200',
    RATE,
  ],
  [
    'Locks/s: one key, 200 callers, sustained, held 1 ms',
    '每秒加锁：同一个键，200 个调用者持续，持有 1 ms',
    'sustained-200',
    RATE,
  ],
  ['Locks/s: one key, 4 processes, held 1 ms', '每秒加锁：同一个键，4 个进程，持有 1 ms', 'processes', RATE],
  ['Locks/s: the same at a 1 ms round trip', '每秒加锁：同上，往返 1 ms', 'distant-processes', RATE],
  ['p99 wait, ms: one key, 4 processes', 'p99 等待，ms：同一个键，4 个进程', 'processes', 'p99'],
  ['Locks/s: 4 workers, 1 ms round trip', '每秒加锁：4 个 worker，往返 1 ms', 'distant-workers', RATE],
  ['Longest wait, ms: the same workers', '最长等待，ms：同上', 'distant-workers', 'max'],
  ['Hand-over to another client, median, ms', '转交给另一个客户端，中位数，ms', 'wake', 'p50'],
];
