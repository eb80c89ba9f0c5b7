import { isIP } from 'node:net';
import { checkServerIdentity, type ConnectionOptions } from 'node:tls';

/**
 * The TLS options for the nodes of a Cluster. A service such as Azure Managed Redis lists its nodes by IP address, but
 * its certificate has only the host name that you connect to. So a node at an IP address may present a certificate for
 * one of the given hosts instead. Options that already specify how to verify a server stay as they are.
 */
export function clusterTls(
  given: ConnectionOptions | string | undefined,
  hosts: readonly string[],
): ConnectionOptions | undefined {
  // A string names one of ioredis's profiles.
  const tls = typeof given === 'string' ? ({ profile: given } as ConnectionOptions) : given;
  if (!tls || tls.servername || tls.checkServerIdentity) return tls;
  const names = hosts.filter((host) => !isIP(host));
  const ours: ConnectionOptions = {
    checkServerIdentity: (host, certificate) => {
      const mismatch = checkServerIdentity(host, certificate);
      if (!mismatch || !isIP(host)) return mismatch;
      return names.some((name) => !checkServerIdentity(name, certificate)) ? undefined : mismatch;
    },
  };
  // ioredis reads these for each connection, so a copy would miss a renewed certificate.
  for (const name of Object.keys(tls) as (keyof ConnectionOptions)[]) {
    if (!(name in ours)) Object.defineProperty(ours, name, { enumerable: true, get: latestOf(tls, name) });
  }
  return ours;
}

/** Keeps the last value if it is deleted, or while its getter throws, after which ioredis would never connect again. */
function latestOf(tls: ConnectionOptions, name: keyof ConnectionOptions): () => unknown {
  let value = tls[name];
  return () => {
    try {
      return (value = tls[name] ?? value);
    } catch {
      return value;
    }
  };
}
