// Groups of private servers, for tests.
export { Cluster, startCluster, startClusterNode } from './cluster.ts';
export { startNodes } from './nodes.ts';
export { startSentinelGroup } from './sentinel.ts';
