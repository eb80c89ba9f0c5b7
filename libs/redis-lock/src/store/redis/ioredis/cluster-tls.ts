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
  return {
    ...tls,
    checkServerIdentity: (host, certificate) => {
      const mismatch = checkServerIdentity(host, certificate);
      if (!mismatch || !isIP(host)) return mismatch;
      return names.some((name) => !checkServerIdentity(name, certificate)) ? undefined : mismatch;
    },
  };
}
