import { describe } from '@jest/globals';
import { planOf } from '../../../testkit/simulation/plan.ts';
import { REFUSAL_MUTANTS } from '../history/refusal-mutants.js';
import { RULES, type Rule } from '../history/rules.js';
import { testDetection } from './test-detection.js';

interface Proof extends Rule {
  readonly topology?: 'single' | 'redlock';
  /** The first seed, if those before the one that finds it take seconds. @default 1 */
  readonly seed?: number;
  /** The kind of violation that the simulation must report. A crash of the mutant doesn't count. */
  readonly violation: string;
}

const proofs: Proof[] = [
  { ...RULES.onlyOwnersRelease, violation: 'overlap' },
  { ...RULES.onlyOwnersReleaseAlone, seed: 89, violation: 'overlap' },
  { ...RULES.leaseEnds, seed: 61, violation: 'overlap' },
  { ...RULES.freshMembers, seed: 3, violation: 'overlap' },
  { ...RULES.grantGivesNoTime, violation: 'overlap' },
  {
    rule: 'a granted lock lasts for its ttl, and not only for the time of its grant',
    patch: {
      find: 'store.renew([{ key, member, token, leaseMs, share, replicas, isFresh }])',
      put: 'store.renew([{ key, member, token, leaseMs: Math.min(leaseMs, 3_000), share, replicas, isFresh }])',
    },
    seed: 35,
    violation: 'ttl',
  },
  { ...RULES.answerBehindGrant, seed: 21, violation: 'overlap' },
  { ...RULES.confirmedGrant, violation: 'overlap' },
  { ...RULES.reservedTokens, violation: 'order' },
  {
    rule: 'a lock without reserved tokens is not handed over',
    patch: { find: 'token % 2 === 1 && acceptsRationing', put: 'false && acceptsRationing' },
    violation: 'order',
  },
  {
    rule: 'a batch takes only locks that are free',
    patch: { find: "or redis.call('EXISTS', unpack(keys, 2 * first - 1, 2 * last)) > 0", put: '' },
    seed: 11,
    violation: 'overlap',
  },
  {
    rule: 'a lock over several servers needs a majority of them',
    patch: { find: 'Math.floor(sources.length / 2) + 1', put: 'Math.floor(sources.length / 2)' },
    topology: 'redlock',
    violation: 'overlap',
  },
  {
    rule: 'a token counts once a majority has accepted it',
    patch: { find: 'accepted >= servers.majority || !deps.fencing', put: 'true' },
    topology: 'redlock',
    violation: 'order',
  },
  {
    rule: 'a semaphore has no more holders than permits',
    patch: {
      find: 'if permits and used + permits > tonumber(limit) then return token end',
      put: 'if permits and used + permits > tonumber(limit) + 1 then return token end',
    },
    seed: 12,
    violation: 'overlap',
  },
  {
    rule: 'an idempotent call looks for the result again once it has the lock',
    patch: { find: 'if (!storedMeanwhile)', put: 'if (true)' },
    seed: 17,
    violation: 'unrecorded',
  },
  {
    rule: 'a waiter tries again if it receives no grant',
    patch: { find: 'this.owner.onQueued(Math.min(leaseEndsInMs, POLL_CAP_MS));', put: '' },
    violation: 'liveness',
  },
  {
    rule: 'a holder wakes the next waiter when its cooldown ends',
    patch: { find: 'if (keptMs > POLL_CAP_MS ||', put: 'if (true ||' },
    seed: 137,
    violation: 'free key',
  },
  {
    rule: 'a lock that was joined is free once its last member has left',
    patch: { find: "if left then return stayClosed('released') end", put: "redis.call('DEL', KEYS[lock])" },
    violation: 'overlap',
  },
  {
    rule: 'keep applies only if nobody has joined',
    patch: { find: 'if holds and (tonumber(held)', put: 'if false and (tonumber(held)' },
    violation: 'keep',
  },
  {
    rule: 'keep applies to a member that joined last',
    patch: { find: '(not before or previous == own) and', put: 'false and' },
    violation: 'keep',
  },
  {
    rule: 'the callers that joined a run are rejected when it loses its lock',
    patch: { find: 'unwatchLock = run.onLost(reject)', put: 'unwatchLock = undefined' },
    seed: 12,
    violation: 'coalesce',
  },
  { rule: 'a full Redis stores a result', patch: REFUSAL_MUTANTS.noResultWhenFull, seed: 108, violation: 'hangs' },
  { rule: 'a refused result is resent', patch: REFUSAL_MUTANTS.resultSentOnce, seed: 761, violation: 'unrecorded' },
  { rule: 'a lasting refusal is logged', patch: REFUSAL_MUTANTS.nothingLogged, seed: 10, violation: 'unlogged' },
];

describe('The simulation detects a library that lacks this rule:', () => {
  for (const { rule, patch, topology = 'single', seed = 1, violation } of proofs) {
    testDetection(rule, patch, new RegExp(`^${violation}: `), { seed, flags: ['--topology', topology] });
  }

  // Few plans have replies that take as long as a lease.
  const slow = { ms: 3_000, clients: 3, callers: 1, keys: 1, ttls: [200], slow: 0.3, slowMs: 300, faults: [] };
  const plan = { ...planOf(1, 'single'), ...slow, operations: ['long', 'fixed'] };
  testDetection(RULES.leaseCountsFromBefore.rule, RULES.leaseCountsFromBefore.patch, /^overlap: /, { plan });
});
