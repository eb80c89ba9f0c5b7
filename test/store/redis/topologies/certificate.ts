import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findBinary } from '../../../../testkit/servers/find-binary.mjs';
import { findRedisServer } from '../../../../testkit/servers/index.ts';
import { describeIf } from '../../../support/servers/redis.js';

const openssl = findBinary('openssl');

/** A `describe` whose tests start private Redis servers that speak TLS. */
export const describeWithTls = describeIf(
  openssl !== undefined && findRedisServer() !== undefined,
  openssl ? 'redis-server' : 'openssl',
);

/** A certificate for this machine that signs itself, in files of its own. */
export class Certificate {
  private readonly directory = mkdtempSync(join(tmpdir(), 'redis-lock-tls-'));
  readonly file = join(this.directory, 'certificate.pem');
  readonly keyFile = join(this.directory, 'key.pem');

  constructor(altNames = 'DNS:localhost,IP:127.0.0.1') {
    const made = ['-keyout', this.keyFile, '-out', this.file, '-days', '2', '-subj', '/CN=localhost'];
    const names = ['-addext', `subjectAltName=${altNames}`];
    const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];
    execFileSync(openssl ?? '', ['req', '-x509', ...key, ...made, ...names], { stdio: 'ignore' });
  }

  /** Arguments of a `redis-server` that speaks TLS at this port, besides its own port. */
  serverArgs(port: number): string[] {
    const files = ['--tls-cert-file', this.file, '--tls-key-file', this.keyFile, '--tls-ca-cert-file', this.file];
    return ['--tls-port', String(port), '--tls-auth-clients', 'no', ...files];
  }

  remove(): void {
    rmSync(this.directory, { recursive: true });
  }
}
