// Reads the supported versions from package.json and the manual, so that the matrix can't drift from them.
import { readFileSync } from 'node:fs';

const read = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

const peers: Record<string, string> = JSON.parse(read('package.json')).peerDependencies;

/** The oldest version that each peer range allows. */
export const oldestPeers = Object.fromEntries(Object.entries(peers).map(([name, range]) => [name, oldestIn(range)]));

/** The oldest TypeScript that the manual names, such as `5.9`. */
export const oldestTypescript = /^\| TypeScript +\| (\d+\.\d+)\+/m.exec(read('docs/versions.md'))?.[1] ?? '';

/** What the manual says to install for metrics. */
export const metricsPackages = packagesIn(/^npm install (.+)$/m.exec(read('docs/monitoring.md'))?.[1] ?? '');

/** @param range such as `^5.2.5 || ^6.0.0` */
function oldestIn(range: string) {
  const versions = range.split('||').map((part) => {
    const version = /^\^(\d+\.\d+\.\d+)$/.exec(part.trim())?.[1];
    if (!version) throw new Error(`The matrix can't read the peer range "${range}": write it as ^1.2.3 || ^2.0.0`);
    return version;
  });
  return versions.sort((one, other) => one.localeCompare(other, 'en', { numeric: true }))[0] ?? '';
}

/** @param line such as `a@1 @b/c@2` */
function packagesIn(line: string): Record<string, string> {
  return Object.fromEntries([...line.matchAll(/(\S+)@(\S+)/g)].map(([, name = '', version = '']) => [name, version]));
}
