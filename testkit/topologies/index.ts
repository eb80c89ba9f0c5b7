// Groups of private servers, for tests.
export { Cluster, startCluster, startClusterNode } from './cluster.mjs';
export { startNodes } from './nodes.mjs';
export { startSentinelGroup } from './sentinel.mjs';
