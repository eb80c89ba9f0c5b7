import { acquireScript } from '../../../store/redis/scripts/acquire.js';
import { batchScript } from '../../../store/redis/scripts/batch.js';
import { describeAllScript, describeScript } from '../../../store/redis/scripts/describe.js';
import { fenceScript } from '../../../store/redis/scripts/fence.js';
import { forceScript } from '../../../store/redis/scripts/force.js';
import { inspectScript } from '../../../store/redis/scripts/inspect.js';
import { claimScript } from '../../../store/redis/scripts/claim.js';
import { finishScript } from '../../../store/redis/scripts/finish.js';
import { handOffScript, joinScript } from '../../../store/redis/scripts/join.js';
import { lookScript } from '../../../store/redis/scripts/key-contents.js';
import { pingScript } from '../../../store/redis/scripts/ping.js';
import { readResultScript } from '../../../store/redis/scripts/read-result.js';
import { releaseScript } from '../../../store/redis/scripts/release.js';
import { renewAllScript, renewScript } from '../../../store/redis/scripts/renew.js';
import type { Script } from '../../../store/redis/scripts/script.js';
import { shareAcquireScript } from '../../../store/redis/scripts/shares/acquire.js';
import { shareForceScript } from '../../../store/redis/scripts/shares/force.js';
import { shareHoldersScript } from '../../../store/redis/scripts/shares/holders.js';
import { shareReduceScript, shareReleaseScript } from '../../../store/redis/scripts/shares/release.js';
import { shareRenewScript } from '../../../store/redis/scripts/shares/renew.js';
import { storeResultScript } from '../../../store/redis/scripts/store-result.js';
import { keepTraceScript, readTraceScript } from '../../../store/redis/scripts/trace.js';
import { acquireScript as redlockAcquireScript } from '../../../store/redlock/scripts/acquire.js';
import { batchScript as redlockBatchScript } from '../../../store/redlock/scripts/batch.js';
import { forceScript as redlockForceScript } from '../../../store/redlock/scripts/force.js';
import { inspectScript as redlockInspectScript } from '../../../store/redlock/scripts/inspect.js';
import { releaseScript as redlockReleaseScript } from '../../../store/redlock/scripts/release.js';
import { renewScript as redlockRenewScript } from '../../../store/redlock/scripts/renew.js';
import { tokenScript } from '../../../store/redlock/scripts/token.js';
import { undoScript } from '../../../store/redlock/scripts/undo.js';

// The doctor only needs to know whether each script runs, so these trials call every script in a few dozen commands and
// continue after a failure. The conformance rules can't replace them: they wait for leases to expire, put load on the
// server, provoke script errors and stop at their first failure.

/** Runs a script on scratch keys. If it fails, the error is recorded under `name` and the result is undefined. */
export type TryScript = <Args extends readonly unknown[], Reply>(
  name: string,
  script: Script<Args, Reply>,
  ...args: Args
) => Promise<Reply | undefined>;

const LEASE_MS = 5_000;
const AT_ANY_TIME = Number.MAX_SAFE_INTEGER;
/** Replaces the token if the script that should have returned one has failed. */
const TOKEN = 1_000_000_000_000_000;

/** Runs the scripts of plain locks on a single server, a master behind Sentinels, or a Cluster. */
export async function tryScripts(attempt: TryScript, member: string): Promise<void> {
  const [first, second, third] = [`${member}1`, `${member}2`, `${member}3`];
  const tokenOf = (reply: { readonly status: string } | undefined): string =>
    String(reply && 'token' in reply ? reply.token : TOKEN);

  const token = tokenOf(await attempt('acquire', acquireScript, first, LEASE_MS, AT_ANY_TIME));
  await attempt('renew', renewScript, `${first}/${token}`, LEASE_MS);
  await attempt('renew-all', renewAllScript, `${first}/${token}`, LEASE_MS);
  await attempt('batch', batchScript, 'renew', 1, 2, LEASE_MS, `${first}/${token}`);
  await attempt('inspect', inspectScript);
  await attempt('store-result', storeResultScript, `${first}/${token}`, '1', LEASE_MS);
  await attempt('read-result', readResultScript);
  // These two find the result and another owner, so they change nothing.
  await attempt('claim', claimScript, first, LEASE_MS, AT_ANY_TIME);
  await attempt('finish', finishScript, `${second}/${token}`, '1', LEASE_MS);
  await attempt('fence', fenceScript, token, LEASE_MS);
  await attempt('look', lookScript);
  await attempt('acquire', acquireScript, second, LEASE_MS, AT_ANY_TIME, '0', '');
  await attempt('join', joinScript, third, token, LEASE_MS);
  await attempt('release', releaseScript, third, token, 0);
  // The second member isn't subscribed, so the lock is free after this.
  await attempt('release', releaseScript, first, token, 0);
  const next = tokenOf(await attempt('acquire', acquireScript, first, LEASE_MS, AT_ANY_TIME));
  await attempt('hand-off', handOffScript, first, next, 1);
  await attempt('join', joinScript, second, next, LEASE_MS);
  await attempt('release', releaseScript, second, '', 0);
  await attempt('describe', describeScript);
  await attempt('describe-all', describeAllScript);
  await attempt('force', forceScript, '', 'doctor');
  await attempt('keep-trace', keepTraceScript, 'doctor', LEASE_MS);
  await attempt('read-trace', readTraceScript);
  await attempt('ping', pingScript);
}

/** Runs the scripts of semaphores and read/write locks. */
export async function tryShareScripts(attempt: TryScript, member: string): Promise<void> {
  const owner = `${member}4`;
  const reply = await attempt('shares/acquire', shareAcquireScript, owner, LEASE_MS, AT_ANY_TIME, 2, 2);
  const token = reply && 'token' in reply ? reply.token : TOKEN;
  await attempt('shares/acquire', shareAcquireScript, `${member}5`, LEASE_MS, AT_ANY_TIME, 1, 2, '0', '');
  await attempt('shares/renew', shareRenewScript, `${owner}/${token}`, 2, LEASE_MS);
  await attempt('shares/holders', shareHoldersScript);
  await attempt('shares/reduce', shareReduceScript, `${owner}/${token}`, 2);
  await attempt('shares/release', shareReleaseScript, owner, '', 1, 0);
  await attempt('shares/force', shareForceScript, '', 'doctor');
}

/** Runs the scripts of a Redlock server. */
export async function tryRedlockScripts(attempt: TryScript, member: string): Promise<void> {
  const [first, second] = [`${member}1`, `${member}2`];
  const owner = `${first}/${TOKEN}`;
  await attempt('acquire', redlockAcquireScript, first, String(TOKEN), String(LEASE_MS), AT_ANY_TIME);
  await attempt('acquire', redlockAcquireScript, second, String(TOKEN + 1), String(LEASE_MS), AT_ANY_TIME, '1');
  await attempt('renew', redlockRenewScript, owner, LEASE_MS);
  await attempt('batch', redlockBatchScript, 'renew', 1, 2, LEASE_MS, owner);
  await attempt('inspect', redlockInspectScript);
  await attempt('token', tokenScript, first, TOKEN + 100);
  await attempt('release', redlockReleaseScript, first, '', '0');
  await attempt('undo', undoScript, owner);
  await attempt('describe', describeScript);
  await attempt('force', redlockForceScript, '');
  await attempt('ping', pingScript);
  await attempt('look', lookScript);
}
