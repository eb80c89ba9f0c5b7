// A thread can trust other certificates than its process, as with `--use-system-ca`.
import tls from 'node:tls';
import { isDeepStrictEqual } from 'node:util';

/** The certificates that this thread trusts by default. */
export function trustedCertificates(): string[] {
  return tls.getCACertificates('default');
}

/** Makes this thread trust what another one has listed. */
export function trust(certificates: readonly string[] | undefined): void {
  // The list leaves out the store of `--use-openssl-ca`, which setting it would replace.
  if (certificates && !isDeepStrictEqual(certificates, trustedCertificates()))
    tls.setDefaultCACertificates(certificates);
}
