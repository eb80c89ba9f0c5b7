import type { LockClient, LockHealth, LockProblemReason } from 'nestjs-redis-lock';
import { waitFor } from '../../support/time/wait-for.js';
import { coreOf } from '../../../libs/redis-lock/src/client/core-of.js';

/** Polls until the client's health has this status, and returns the health. */
export async function untilHealth(client: LockClient, status: LockHealth['status']): Promise<LockHealth> {
  let last: LockHealth | undefined;
  const poll = async (): Promise<LockHealth | undefined> => {
    last = await client.health();
    return last.status === status ? last : undefined;
  };
  return waitFor(poll, { what: `the client is ${status}` }).catch((error: unknown) => {
    throw new Error(`It is ${JSON.stringify(last)}`, { cause: error });
  });
}

export function reasonsOf({ problems }: Pick<LockHealth, 'problems'>): LockProblemReason[] {
  return problems.map(({ reason }) => reason);
}

/** The problems that a client knows of without sending a command. */
export function knownProblems(client: LockClient): LockHealth['problems'] {
  return coreOf(client).engine.health.problems();
}
