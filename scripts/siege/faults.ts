import type { Fault } from '../../testkit/campaign/inject.ts';
import type { Network } from '../../testkit/network/network.ts';
import type { MariadbServer } from '../../testkit/servers/mariadb-server.ts';
import { Background } from './background.ts';
import type { Crowd } from './crowd.ts';
import type { DurableRedis } from './durable-redis.ts';
import type { Fleet, Member } from './fleet.ts';
import type { Fsync } from './options.ts';
import type { SaleAdmin } from './sale-admin.ts';

const MAX_DOWN_MS = 2_000;
const MAX_CUT_MS = 2_000;
const MAX_DELAY_MS = 150;

/** Longer than any lease of the app. Most pauses are much shorter. */
const MAX_PAUSE_MS = 34_000;

/** How many orders are repeated at a time. */
const REPEATED = 10;

/** Returns the siege's faults, and a function that waits until all running faults are over. */
export function faultsOf(
  {
    fleet,
    redis,
    mariadb,
    saleAdmin,
    crowd,
  }: { fleet: Fleet; redis: DurableRedis; mariadb: MariadbServer; saleAdmin: SaleAdmin; crowd: Crowd },
  { fsync, ms }: { fsync: Fsync; ms: number },
): { faults: Record<string, Fault>; passed: () => Promise<void> } {
  const background = new Background();

  /** Picks a healthy node, but never the last one: with no node up, there is no sale to test. */
  const nodeBy = async (pick: number) => {
    for (;;) {
      const well = fleet.members.filter((member) => !background.isHit(member));
      if (well.length > 1) return well[Math.floor(pick * well.length)] as Member;
      await background.one();
    }
  };

  const ofNode =
    (fault: (member: Member, share: number) => Promise<void>): Fault =>
    async (pick, share) => {
      const member = await nodeBy(pick);
      await background.begin(member, () => fault(member, share));
    };

  /** Applies a fault to the network of one node, or of all nodes. */
  const ofNetwork =
    (server: keyof Member['networks'], fault: (network: Network, share: number) => Promise<void>): Fault =>
    async (pick, share) => {
      const networks = fleet.members.map((member) => member.networks[server]);
      const one = networks[Math.floor(pick * (networks.length + 1))];
      for (const network of one ? [one] : networks) await background.begin(network, () => fault(network, share));
    };

  const ofRedis =
    (fault: () => Promise<void>): Fault =>
    () =>
      background.begin(redis, fault);

  /** Recent orders accepted since Redis last lost data. The job of a lost order can't run again. */
  const someOrders = () => {
    const since = redis.losses.at(-1)?.at ?? 0;
    return crowd.promises
      .filter(({ route, isNew, askedAt }) => route === 'queued' && isNew && askedAt > since)
      .slice(-REPEATED);
  };

  const cut = (network: Network, share: number) => network.cut(share * MAX_CUT_MS);
  const hang = (network: Network, share: number) => network.hang(share * MAX_CUT_MS);
  const slowDown = (network: Network, share: number) => network.slowDown(share * MAX_DELAY_MS, MAX_CUT_MS);

  return {
    faults: {
      'node killed': ofNode((member, share) => fleet.kill(member, share * MAX_DOWN_MS)),
      'node replaced': ofNode(async (member) => void (await fleet.replace(member))),
      'node stopped for a while': ofNode((member, share) =>
        fleet.pause(member, share ** 3 * Math.min(MAX_PAUSE_MS, ms)),
      ),
      'Redis restarted': ofRedis(() => redis.restart()),
      ...(fsync === 'always'
        ? { 'Redis restarted without its data': ofRedis(() => redis.restartEmpty()) }
        : { 'power of Redis cut': ofRedis(() => redis.cutPower()) }),
      'MariaDB restarted': () => background.begin(mariadb, () => mariadb.restart()),
      'Redis cut off': ofNetwork('redis', cut),
      'Redis hangs': ofNetwork('redis', hang),
      'Redis far away': ofNetwork('redis', slowDown),
      'MariaDB cut off': ofNetwork('mariadb', cut),
      'MariaDB hangs': ofNetwork('mariadb', hang),
      'MariaDB far away': ofNetwork('mariadb', slowDown),
      'jobs run twice': ofRedis(() => saleAdmin.runAgain(someOrders())),
      'reservations moved twice': ofRedis(() => saleAdmin.moveAgain(someOrders())),
    },
    passed: () => background.all(),
  };
}
