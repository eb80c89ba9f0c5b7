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
export { freePort } from './free-port.mjs';
export { KvrocksServer, startKvrocks } from './kvrocks-server.mjs';
export { MariadbServer, startMariadb } from './mariadb-server.mjs';
export { PostgresServer, startPostgres } from './postgres-server.mjs';
export { PrometheusServer, startPrometheus } from './prometheus-server.mjs';
export { RedisServer, startRedis } from './redis-server.mjs';
export { startTwemproxy, TwemproxyServer } from './twemproxy-server.mjs';
