import { expect } from '@jest/globals';
import type { LockClient, LockClientOptions, LockUnavailableError } from 'nestjs-redis-lock';
import { type LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { rejection } from '../../../support/assertions/outcomes.js';
import { waitFor } from '../../../support/time/wait-for.js';

/** What ioredis says of itself and of options that are ours. */
export const HOUSEKEEPING = /enableOfflineQueue|maxRetries|Connection is closed|sentinels are unreachable|slots cache/i;

export interface Reasons {
  readonly logged: string[];
  readonly thrown: string[];
}

/** What a client logs, and what its callers get, however often it is tried: without a word of ioredis about itself. */
export async function reasonsOf(
  fixture: LockFixture,
  connection: LockClientOptions['connection'],
  retryable = true,
): Promise<Reasons> {
  const logged: string[] = [];
  const logger = { warn: (message: string): unknown => logged.push(message) };
  const client = fixture.client({ connection, commandTimeout: 1_000, logger });
  await waitFor(() => logged.length > 0);
  const thrown: string[] = [];
  for (const wait of [0, 1_500]) {
    const error = (await rejection(client.acquire('order', { wait }))) as LockUnavailableError;
    expect(error).toMatchObject({ code: 'LOCK_UNAVAILABLE', retryable });
    expect(`${error.details} ${String(error.cause)}`).not.toMatch(HOUSEKEEPING);
    thrown.push(error.details);
  }
  return { logged, thrown };
}

/** The error of a single attempt. Undefined if it blames no server, as when this machine has stalled meanwhile. */
export async function blameOf(client: LockClient): Promise<Error | undefined> {
  const error = (await rejection(client.acquire('order', { wait: 0 }))) as Error;
  return String(error).includes('still being made') ? undefined : error;
}

/** One warning, and the reason in each error. */
export function said(logged: RegExp, thrown = logged): object {
  const reason: unknown = expect.stringMatching(thrown);
  return { logged: [expect.stringMatching(logged)], thrown: [reason, reason] };
}
