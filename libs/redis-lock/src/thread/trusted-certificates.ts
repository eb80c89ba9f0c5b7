// From Node 22.19 on, a thread can trust other certificates than the process, as with `--use-system-ca` on Node 26.
import tls from 'node:tls';
import { isDeepStrictEqual } from 'node:util';

interface Trust {
  getCACertificates?(type: 'default'): string[];
  setDefaultCACertificates?(certificates: readonly string[]): void;
}

/** The certificates that this thread trusts by default. Undefined if Node can't list them. */
export function trustedCertificates(): string[] | undefined {
  return (tls as Trust).getCACertificates?.('default');
}

/** Makes this thread trust what another one has listed. */
export function trust(certificates: readonly string[] | undefined): void {
  // The list leaves out the store of `--use-openssl-ca`, which setting it would replace.
  if (certificates && !isDeepStrictEqual(certificates, trustedCertificates()))
    (tls as Trust).setDefaultCACertificates?.(certificates);
}
