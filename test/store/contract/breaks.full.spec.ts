import { describe, expect, test } from '@jest/globals';
import type { AcquireCommand, AcquireReply, LockStore, ReleaseCommand, ReleaseReply } from 'nestjs-redis-lock/store';
import { storeContract } from 'nestjs-redis-lock/testing';
import * as admin from './broken-admin.js';
import * as answers from './broken-stored-results.js';
import * as fences from './broken-fences.js';
import * as grants from './broken-grants.js';
import * as health from './broken-health.js';
import * as joins from './broken-joins.js';
import * as leases from './broken-leases.js';
import * as locks from './broken-locks.js';
import * as peers from './broken-peers.js';
import * as queues from './broken-queues.js';
import * as shares from './broken-shares.js';
import * as successors from './broken-successors.js';
import { WithoutJoins } from './partial-stores.js';
import { Store } from './store.js';
import { withFakeTimers } from '../../support/time/no-time.js';
import { opened } from './run-contract.js';

/** Which check a store fails. */
type Broken = [Type: new () => LockStore, check: RegExp];

const brokenPromises: Broken[] = [[WithoutJoins, /not listed in "lacks"/]];

const brokenLocks: Broken[] = [
  [locks.EverybodyGetsIn, /gives a free key to the first member/],
  [locks.NobodyGetsIn, /gives a free key to the first member/],
  [locks.TellsTheWrongHolder, /gives a free key to the first/],
  [locks.TellsNoTokenOfTheHolder, /gives a free key to the first/],
  [locks.TellsNoLeaseOfTheHolder, /gives a free key to the first/],
  [locks.SaysFreeOfEverything, /gives a free key to the first/],
  [locks.RefusesARepeatedAcquire, /returns the same token when the owner/],
  [locks.MintsATokenForARepeatedAcquire, /returns the same token when the owner/],
  [locks.CountsARepeatedAcquire, /returns the same token when the owner/],
  [locks.SaysTheWholeLeaseToARepeatedAcquire, /returns the same token when the owner/],
  [locks.SaysGrantedToARepeatedAcquire, /returns the same token when the owner/],
  [locks.AsksNobodyWhetherItIsWanted, /rejects an acquire that is no longer/],
  [locks.ConstantTokens, /issues growing tokens that are/],
  [locks.ShrinkingTokens, /issues growing tokens that are/],
  [locks.FractionalTokens, /are safe integers/],
  [locks.TokensThatTellNoTime, /issues growing tokens that are/],
  [locks.MintsReservedTokens, /never issues a number that is reserved/],
  [locks.ReleasesWithoutOwnerCheck, /does not let a member/],
  [locks.ReleasesWithoutTokenCheck, /old token release/],
  [locks.SaysReleasedToEverybody, /releases with the token, and reports/],
  [locks.ReleasesNothing, /releases with the token, and reports/],
  [locks.TrimsKeys, /keeps keys apart/],
  [locks.CutsKeysAtNul, /keeps keys apart/],
];

const brokenLeases: Broken[] = [
  [leases.LeasesNeverEnd, /frees a key when its lease ends/],
  [leases.RenewsNothing, /extends a lease/],
  [leases.RenewsWithoutTokenCheck, /old token release or renew the lock/],
  [leases.RenewsWithoutOwnerCheck, /does not revive a lease/],
  [leases.ShortensLeases, /never shortens/],
  [leases.AddsToLeases, /extends a lease/],
  [leases.RevivesLeases, /does not revive a lease/],
  [leases.MakesLocksByRenewing, /replies separately to each renewal/],
  [leases.OneAnswerToAllRenewals, /replies separately to each renewal/],
  [leases.IgnoresMinHold, /keeps a key locked until minHold/],
  [leases.SaysKeptButFrees, /keeps a key locked until minHold/],
  [leases.KeepsTheHolderThroughMinHold, /keeps a key locked until minHold/],
  [leases.LengthensLeasesToMinHold, /does not extend a lease/],
];

const brokenPeers: Broken[] = [
  [peers.HearsOneChannelOnly, /delivers a message only to the subscribers/],
  [peers.TellsEverybody, /delivers a message only to the subscribers/],
  [peers.NeverStopsListening, /after the subscription has closed/],
];

const brokenQueues: Broken[] = [
  [queues.InboxIsOpenAtFirst, /opens an inbox/],
  [queues.InboxNeverCloses, /opens an inbox/],
  [queues.SaysOpenedOnce, /opens an inbox/],
  [queues.SaysListeningToEverybody, /opens an inbox/],
  [queues.SaysListeningToNobody, /opens an inbox/],
  [queues.QueuesNobody, /queues waiters behind the holder/],
  [queues.QueuesEverybody, /queues waiters behind the holder/],
  [queues.CountsNobody, /queues waiters behind the holder/],
  [queues.InspectsWithoutTheQueue, /queues waiters behind the holder/],
  [queues.ArrivalsFromAnotherCounter, /queues waiters behind the holder/],
  [queues.CountsARepeatedWaiter, /keeps the place of a waiter/],
  [queues.LosesThePlaceOfWhoAsksAgain, /keeps the place of a waiter/],
  [queues.SaysRejoinedToWhoAsksAgain, /keeps the place of a waiter/],
  [queues.LastComeFirstServed, /serves waiters in the order/],
  [queues.IgnoresArrivals, /restores a lost place from its arrival/],
  [queues.NeverSaysRejoined, /restores a lost place from its arrival/],
  [queues.KeepsWhoLeaves, /removes a waiter that leaves/],
  [queues.AnswersTheHeadWithAGrant, /gives the first waiter a full/],
  [queues.GivesTheHeadTheLeaseOfAGrant, /gives the first waiter a full/],
  [queues.TellsTheHeadTwice, /gives the first waiter a full/],
  [queues.LetsCallersJumpTheQueue, /grants a free key to the first/],
  [queues.RefusesCallersWhileTheDeadWait, /gives a free key to a single/],
];

const brokenGrants: Broken[] = [
  [grants.DropsTheQueueAtARelease, /grants a released key/],
  [grants.TellsNobody, /grants a released key/],
  [grants.TellsTwice, /grants a released key/],
  [grants.TellsEverybody, /grants a released key/],
  [grants.TellsAnotherToken, /grants a released key/],
  [grants.TellsAnotherMember, /grants a released key/],
  [grants.TellsAnotherKey, /grants a released key/],
  [grants.TellsTheLeaseOfAGrant, /grants a released key/],
  [grants.GrantsToEverybody, /skips waiters whose inbox is closed/],
  [grants.GrantsToEverybody, /frees the key if no waiter/],
  [grants.PassesOverTheUnseen, /does not skip a waiter/],
  [grants.RequeuesTheUnseen, /does not skip a waiter/],
  [grants.HidesThatItIsAGrant, /returns a pending grant to a repeated/],
  [grants.ConfirmsByAsking, /returns a pending grant to a repeated/],
  [grants.RefusesAdoption, /returns a pending grant to a repeated/],
  [grants.TellsTheLeaseOfAGrant, /returns a pending grant to a repeated/],
  [locks.MintsATokenForARepeatedAcquire, /returns a pending grant to a repeated/],
  [grants.KeepsTheGrantOfWhoLeaves, /passes a grant on when its member/],
  [grants.FreesTheGrantOfWhoLeaves, /passes a grant on when its member/],
  [grants.GrantsNothingAfterALoss, /when a release comes too late/],
  [grants.ConfirmsNothing, /turns a grant into an ordinary/],
  [grants.ShortensGrants, /turns a grant into an ordinary/],
  [grants.VoidsConfirmedGrants, /turns a grant into an ordinary/],
  [leases.RenewsWithoutTokenCheck, /turns a grant into an ordinary/],
  [grants.ConfirmsItself, /expires an unconfirmed grant, and drops/],
  [grants.VoidsGrantsTooEarly, /expires an unconfirmed grant, and drops/],
  [grants.RevivesGrants, /expires an unconfirmed grant, and drops/],
  [grants.ReleasesVoidGrants, /expires an unconfirmed grant, and drops/],
  [grants.AdoptsVoidGrants, /expires an unconfirmed grant, and drops/],
  [grants.KeepsTheDeadInTheQueue, /expires an unconfirmed grant, and drops/],
  [grants.DropsEverybodyWithTheDead, /expires an unconfirmed grant, and drops/],
  [grants.GrantsNothingAfterALoss, /expires an unconfirmed grant, and drops/],
];

const brokenSuccessors: Broken[] = [
  [successors.ForgetsSuccessors, /makes a successor the owner/],
  [successors.AnswersNoSuccessor, /makes a successor the owner/],
  [successors.AnswersSuccessorsWithAGrant, /makes a successor the owner/],
  [successors.GivesSuccessorsTheLeaseOfAGrant, /makes a successor the owner/],
  [successors.TellsSuccessorsTwice, /makes a successor the owner/],
  [successors.AnswersASuccessorThatIsNone, /grants a released key/],
  [successors.ForgetsSuccessors, /behind others/],
  [successors.SuccessorsJumpTheQueue, /behind others/],
  [queues.IgnoresArrivals, /successor the place of its arrival number/],
  [successors.QueuesAfterALoss, /queues no successor if the lock/],
  [successors.GivesAwayAFreeKeyAfterALoss, /queues no successor if the lock/],
  [successors.AnswersTheSuccessorAfterALoss, /queues no successor if the lock/],
  [successors.ForgetsSuccessorsAtMinHold, /queues a successor during a cooldown/],
  [successors.LetsSuccessorsInBeforeMinHoldIsOver, /queues a successor during a cooldown/],
  [successors.QueuesSuccessorsBehindTheDead, /gives a successor the key/],
];

const brokenShares: Broken[] = [
  [shares.LetsEverybodyShare, /until all permits are taken/],
  [shares.SharesWithNobody, /until all permits are taken/],
  [shares.HidesHolders, /until all permits are taken/],
  [shares.CountsHoldersForPermits, /until all permits are taken/],
  [shares.SaysFreeOfShares, /until all permits are taken/],
  [shares.SharesAgainWithWhoAsksAgain, /no more permits/],
  [shares.LetsSmallOnesPass, /lets no member overtake a waiter/],
  [shares.EndsAllTogether, /expires each share separately, and frees/],
  [shares.RenewsAllTogether, /one holder at a time/],
  [shares.RenewsAnyToken, /one holder at a time/],
  [shares.HoldsWhatWasNotConfirmed, /expires an unconfirmed share, and keeps/],
  [shares.HidesThatAShareWasGranted, /expires an unconfirmed share, and keeps/],
  [shares.GivesPermitsBackAtOnce, /keeps permits taken until minHold/],
  [shares.ReducesNothing, /reduces a holder to one/],
  [shares.ReducesEverybody, /reduces a holder to one/],
  [shares.OneLimitForAll, /applies the limit from the latest/],
  [shares.KeepsSharersWhoLeave, /grants permits to the waiters/],
  [shares.GrantsSharesToTheDeaf, /skips waiters for permits whose/],
  [shares.MixesKinds, /refuses to mix a plain/],
];

const brokenJoins: Broken[] = [
  [joins.JoinsNobody, /lets a member join/],
  [joins.EndsWithTheFirstThatLeaves, /lets a member join/],
  [joins.KeepsWhoLeaves, /lets a member join/],
  [joins.EndsWithTheFirstThatLeaves, /leaves without a token/],
  [joins.OneLeaseForAll, /gives each owner its own/],
  [joins.RenewsWhoeverHasJoined, /gives each owner its own/],
  [joins.RenewsWhoeverHasJoined, /the longest lease/],
  [joins.JoinsUnderAnyToken, /held under another token/],
  [joins.ShortensTheLeaseOfWhoJoinsAgain, /joins again/],
  [joins.LeavesGrantsUnconfirmed, /confirms a grant that is joined/],
  [joins.EndsWithTheFirstThatLeaves, /grants a joined lock to a waiter/],
  [joins.KeepsWhoLeaves, /successor of the last owner/],
  [joins.FreesWhatIsHandedOff, /reserves a handed-off lock for the member/],
  [joins.HandsNothingOff, /reserves a handed-off lock for the member/],
  [joins.HandsNothingOff, /hands off a lock again/],
  [joins.KeepsWhatIsHandedOffForEver, /frees a handed-off lock that no member/],
  [joins.SaysHandedOffToEverybody, /does not hand off a lock/],
];

const brokenFences: Broken[] = [
  [fences.RemembersNoToken, /remembers the highest token/],
  [fences.RemembersTokensForEver, /forgets a token/],
];

const brokenHealth: Broken[] = [
  [health.AnswersNoPing, /replies to a ping with the round-trip/],
  [health.RemembersOldProblems, /replies to a ping with the round-trip/],
  [health.PingsByFreeing, /changes no lock/],
];

const brokenAnswers: Broken[] = [
  [answers.KeepsNoAnswers, /stores the result of the owner/],
  [answers.ForgetsAnswersAtTheRelease, /stores the result of the owner/],
  [answers.OneAnswerForAllKeys, /stores the result of the owner/],
  [answers.KeepsTheFirstAnswer, /stores a result unchanged, replacing/],
  [answers.TrimsAnswers, /stores a result unchanged, replacing/],
  [answers.KeepsAnswersOfOthers, /member that does not own the lock/],
  [answers.KeepsAnswersUnderOldTokens, /under an old token/],
  [answers.KeepsAnswersWithoutALease, /stores no result after the lease/],
  [answers.KeepsAnswersUnderVoidGrants, /stores no result under an expired/],
  [answers.KeepsAnswersForEver, /expires a result after keepMs/],
  [answers.CountsFromTheFirstAnswer, /expires a result after keepMs/],
];

const brokenAdmin: Broken[] = [
  [admin.DescribesNobody, /describes a key that is free/],
  [admin.HidesCooldowns, /describes a key that is free/],
  [admin.ListsLocksTwice, /lists each matching lock once/],
  [admin.ListsAllLocks, /lists each matching lock once/],
  [admin.ListsMoreThanAskedFor, /lists each matching lock once/],
  [admin.TakesAnyCursor, /rejects an invalid cursor/],
  [admin.ForcesNothing, /neither renew nor release/],
  [admin.ForcesWhoeverItIs, /force-releases only the named member/],
  [admin.LeavesKeysClosed, /ends a cooldown when the key/],
  [admin.DescribesTheQueueBackwards, /describes the waiters in order/],
  [admin.ForcesNothing, /grants a force-released lock to the next/],
  [admin.TellsNobodyOfForce, /grants a force-released lock to the next/],
  [admin.TellsNobodyOfForce, /removes a named waiter from the queue/],
  [admin.KeepsWaitingMembers, /removes a named waiter from the queue/],
  [admin.DescribesOneHolder, /describes all holders of shares/],
  [admin.ForcesWhoeverItIs, /describes all holders of shares/],
  [admin.DescribesOneHolder, /describes all members of a joined/],
  [admin.ForcesWhoeverItIs, /describes all members of a joined/],
  [admin.HidesHandOffs, /describes a handed-off lock/],
  [admin.LeavesKeysClosed, /describes a handed-off lock/],
];

describe('The store contract', () => {
  test('has, for every check, a broken store that fails it', async () => {
    const patterns = [
      brokenPromises,
      brokenLocks,
      brokenLeases,
      brokenQueues,
      brokenGrants,
      brokenSuccessors,
      brokenShares,
      brokenJoins,
      brokenFences,
      brokenHealth,
      brokenAnswers,
      brokenAdmin,
      brokenPeers,
    ].flat();
    const names = checksOf(Store).map(({ name }) => name);
    expect(names.filter((name) => !patterns.some(([, check]) => check.test(name)))).toEqual([]);
  });

  test('passes a store that follows every rule', async () => {
    expect(await failedChecks(Store)).toEqual([]);
  });

  describe('on a machine that stalls for longer than a cooldown', () => {
    const COOLDOWNS = /minHold|during a cooldown/;
    const stall = async (): Promise<unknown> => new Promise((resolve) => setTimeout(resolve, 2_500));

    test.each(['before', 'after'])('passes a store whose first release is late, %s it has run', async (when) => {
      class Stalls extends Store {
        private releases = 0;

        override async release(command: ReleaseCommand): Promise<ReleaseReply> {
          const isFirst = this.releases++ === 0;
          if (isFirst && when === 'before') await stall();
          const reply = await super.release(command);
          if (isFirst && when === 'after') await stall();
          return reply;
        }
      }
      expect(await failedChecks(Stalls, COOLDOWNS)).toEqual([]);
    });

    test('passes a store whose tokens date from before a late command', async () => {
      class Proposes extends Store {
        private acquires = 0;

        override async acquire(command: AcquireCommand): Promise<AcquireReply> {
          const token = Date.now() * 1_000;
          // The first that waits for the cooldown to end.
          if (++this.acquires !== 4) return super.acquire(command);
          await stall();
          return { ...(await super.acquire(command)), token };
        }
      }
      expect(await failedChecks(Proposes, /keeps a key locked until minHold/)).toEqual([]);
    });

    test('fails a store that ignores minHold, however slow it is', async () => {
      class Slow extends leases.IgnoresMinHold {
        override async release(command: ReleaseCommand): Promise<ReleaseReply> {
          return stall().then(async () => super.release(command));
        }
      }
      expect(await failedChecks(Slow, /keeps a key locked until minHold/)).toHaveLength(1);
    });
  });

  describe.each([
    ['declared capabilities', brokenPromises],
    ['locks', brokenLocks],
    ['leases', brokenLeases],
    ['queues', brokenQueues],
    ['grants', brokenGrants],
    ['successors', brokenSuccessors],
    ['shares', brokenShares],
    ['joins', brokenJoins],
    ['fences', brokenFences],
    ['health', brokenHealth],
    ['answers', brokenAnswers],
    ['administration', brokenAdmin],
    ['peers', brokenPeers],
  ])('%s', (_, broken) => {
    test.each(broken.map(([Type, check]) => ({ store: Type.name, Type, check })))(
      '$store: $check',
      async ({ Type, check }) => {
        expect(await failedChecks(Type, check)).toEqual([expect.stringMatching(check)]);
      },
    );
  });

  function checksOf(Type: new () => LockStore): ReturnType<typeof storeContract> {
    return storeContract(async () => opened(new Type()), { lacks: [] });
  }

  /** The names of the checks that a store fails; they run side by side, each on a store of its own. */
  async function failedChecks(Type: new () => LockStore, which = /./): Promise<string[]> {
    const checks = checksOf(Type).filter(({ name }) => which.test(name));
    const outcomes = await withFakeTimers(async () => Promise.allSettled(checks.map(async (check) => check.run())));
    return checks.filter((_, index) => outcomes[index]?.status === 'rejected').map(({ name }) => name);
  }
});
