// Private servers for tests, demo and benchmarks.
export {
  findChromium,
  findFaketime,
  findKvrocks,
  findMariadb,
  findMongodb,
  findPostgres,
  findPrometheus,
  findPromtool,
  findRedisServer,
  findTwemproxy,
  findValkeyServer,
} from './find-binary.mjs';
export { freePort } from './free-port.ts';
export { KvrocksServer, startKvrocks } from './kvrocks-server.ts';
export { MariadbServer, startMariadb } from './mariadb-server.ts';
export { PostgresServer, startPostgres } from './postgres-server.ts';
export { PrometheusServer, startPrometheus } from './prometheus-server.ts';
export { RedisServer, startRedis } from './redis-server.ts';
export { startTwemproxy, TwemproxyServer } from './twemproxy-server.ts';
