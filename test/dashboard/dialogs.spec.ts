import { afterEach, describe, expect, test } from '@jest/globals';
import type { LockClient, LockDetails, LockError, LockOptions } from 'nestjs-redis-lock/core';
import { age } from '../../libs/redis-lock/page/texts/format.js';
import { coreOf } from '../../libs/redis-lock/src/client/core-of.js';
import { Reporter } from '../../libs/redis-lock/src/dashboard/reporting/reporter.js';
import { randomOf } from '../../testkit/campaign/plan.ts';
import { SEED } from '../support/assertions/seed.js';
import { VirtualFixture } from '../support/virtual/virtual-fixture.js';
import { KEYS, RandomApp, SEMAPHORES } from './support/random-app.js';
import { TextPage, type Button } from './support/text-page.js';

/** Long enough for a round of reports, and for the page to read its lock after that. */
const SETTLE_MS = 2_100;

/** Something that has happened to a caller. */
interface Outcome {
  readonly what: 'acquired' | 'refused' | 'lost';
  readonly key: string;
  readonly process: string;
  readonly waitedMs?: number;
}

/** The page of one lock. */
interface Visit {
  readonly before: LockDetails;
  readonly isWaitedFor: boolean;
  readonly buttons: readonly Button[];
  /** Clicks one of these buttons, and confirms its dialog. */
  readonly act: (buttons: readonly Button[]) => Promise<Effect>;
}

/** What a row and its dialog have said, and what has then happened. */
interface Effect {
  readonly row: string;
  readonly text: string;
  /** The process of that row. */
  readonly process: string | undefined;
  readonly hit: readonly Outcome[];
  readonly hasEntered: boolean;
  readonly after: LockDetails;
}

describe("The dashboard's dialogs", () => {
  const fixture = VirtualFixture.use();
  afterEach(() => TextPage.restoreGlobals());

  function openPage(): TextPage {
    const page = new TextPage(fixture.client());
    fixture.closeLater(() => page.close());
    return page;
  }

  function watch(clients: readonly LockClient[]): Outcome[] {
    const outcomes: Outcome[] = [];
    for (const client of clients) {
      const process = coreOf(client).engine.instance;
      for (const what of ['acquired', 'refused', 'lost'] as const)
        client.events.on(what, (event: { key: string }) => void outcomes.push({ ...event, what, process }));
    }
    return outcomes;
  }

  /** Piles up random callers, and yields the pages of random locks once they are up to date. */
  async function* randomPages(processes: number): AsyncGenerator<Visit> {
    const app = new RandomApp(fixture, randomOf(SEED * 100 + processes), processes, '1h');
    const [page, outcomes, [client]] = [openPage(), watch(app.live), app.live as [LockClient]];
    for (let round = 0; round < 40; round++) {
      if (round % 10 === 0) await app.pileUp();
      const key = app.pick(KEYS);
      page.open(key);
      await fixture.sleep(SETTLE_MS);
      const before = await client.inspect(key);
      const act = async (buttons: readonly Button[]): Promise<Effect> => {
        const button = app.pick(buttons);
        button.click();
        const { text, confirm } = page.dialog;
        outcomes.length = page.posted.length = 0;
        confirm();
        await fixture.sleep(100);
        const own = outcomes.filter((outcome) => outcome.key === key);
        const hit = own.filter(({ what }) => what !== 'acquired');
        const process = page.posted[0]?.member?.split('#')[0];
        return {
          row: button.row,
          text,
          process,
          hit,
          hasEntered: hit.length < own.length,
          after: await client.inspect(key),
        };
      };
      yield { before, isWaitedFor: (page.state.open?.waiting ?? 0) > 0, buttons: page.buttons, act };
    }
  }

  describe('that stay open while the lock changes', () => {
    /** Opens the dialog of a lock's last button with that label. */
    async function offer(label: string): Promise<TextPage> {
      const page = openPage();
      page.open('order');
      await fixture.sleep(SETTLE_MS);
      page.buttons.findLast((button) => button.label === label)?.click();
      return page;
    }

    async function confirm(page: TextPage): Promise<string> {
      const dialog = page.dialog;
      dialog.confirm();
      await fixture.sleep(100);
      return dialog.text;
    }

    /** A process that waits for a held lock. `failed` has the names of its callers that got LOCK_BUSY. */
    async function waitingProcess({ reports }: { reports: boolean }) {
      await fixture.client().acquire('order');
      const [client, failed] = [fixture.client(), [] as string[]];
      if (reports) new Reporter(client as never);
      const wait = (name: string, options: LockOptions = {}): void =>
        void client
          .acquire('order', { wait: '1h', ...options })
          .catch(({ code }: LockError) => code === 'LOCK_BUSY' && failed.push(name));
      return { wait, failed };
    }

    test.each([true, false])('spare the fair callers that come meanwhile, if reporting is %s', async (reports) => {
      const { wait, failed } = await waitingProcess({ reports });
      wait('shown');
      const page = await offer('Remove…');
      for (let n = 0; n < 12; n++, await fixture.sleep(200)) wait('later', { fair: true });
      await confirm(page);
      expect(failed).toEqual(['shown']);
    });

    test.each([false, true])('spare a caller that follows the shown one at once, if fair is %s', async (fair) => {
      const { wait, failed } = await waitingProcess({ reports: true });
      wait('shown', { wait: SETTLE_MS + 100 });
      const page = await offer('Remove…');
      await fixture.sleep(110);
      wait('later', { fair });
      await fixture.sleep(1_100);
      expect([await confirm(page), failed]).toEqual([expect.stringContaining('nothing will change'), []]);
    });

    test('keep their word that a hand-off is over, although the process that has joined passes the lock on', async () => {
      const client = fixture.client();
      const first = await client.run('order', (lock) => lock.serialize({ keep: '1m' }));
      const page = await offer('Release…');
      const joined = await client.join(first);
      await fixture.sleep(SETTLE_MS);
      expect(page.dialog.text).toContain('nothing will change');
      joined.serialize({ keep: '1m' });
      await joined.release();
      await fixture.sleep(SETTLE_MS);
      await confirm(page);
      expect(await client.inspect('order')).toMatchObject({ handedOff: true });
    });

    test('spare a later hand-off', async () => {
      const client = fixture.client();
      const handOff = async (): Promise<string> => client.run('order', (lock) => lock.serialize({ keep: '1m' }));
      const first = await handOff();
      const page = await offer('Release…');
      await (await client.join(first)).release();
      const second = await handOff();
      await confirm(page);
      await using joined = await client.join(second);
      expect([page.posted.length, joined.held]).toEqual([1, true]);
    });

    test("don't take a lock that can't be read for free", async () => {
      await fixture.client().acquire('order');
      const page = await offer('Release…');
      fixture.stopServers();
      page.open('order');
      await fixture.sleep(8_000);
      expect([page.state.open?.isStale, page.dialog.text]).toEqual([true, expect.stringContaining('two callers')]);
    });
  });

  describe.each([2, 5])('on random locks of %i processes', (processes) => {
    test('name the callers that a removal fails, as their row does', async () => {
      for await (const { buttons, act } of randomPages(processes)) {
        const offered = buttons.filter(({ label }) => label === 'Remove…');
        if (offered.length === 0) continue;
        const { row, text, process, hit } = await act(offered);
        const named = Number(/(\d+) callers?\./.exec(text)?.[1] ?? 1);
        expect({ text, hit }).toMatchObject({ text, hit: Array(named).fill({ what: 'refused', process }) });
        const longestMs = Math.max(...hit.map(({ waitedMs = 0 }) => waitedMs));
        const ages = [-500, 0, 500].map((ms) => age(longestMs + ms)).join('|');
        expect(row).toMatch(new RegExp(` ${named} callers? \\D*(${ages}) since`));
      }
    });

    test('name the callers that lose their lock in a release, and say whether another gets it', async () => {
      for await (const { isWaitedFor, buttons, act } of randomPages(processes)) {
        const offered = buttons.filter(({ label }) => label === 'Release…');
        if (offered.length === 0) continue;
        const { text, process, hit, hasEntered } = await act(offered);
        const named = text.startsWith('End') ? 0 : Number(/(\d+) readers of that/.exec(text)?.[1] ?? 1);
        const promised = {
          hit: Array(named).fill({ what: 'lost', process }),
          ...(/gets (it|the lock) at once[.,](?! unless)/.test(text) && { hasEntered: isWaitedFor }),
          ...(text.includes('gets it yet') && { hasEntered: false }),
        };
        expect({ text, hit, hasEntered }).toMatchObject({ text, ...promised });
      }
    });

    test('say how many permits a release leaves free', async () => {
      for await (const { before, buttons, act } of randomPages(processes)) {
        const size = SEMAPHORES[before.key];
        if (size === undefined || before.holders.length === 0) continue;
        const { text, after } = await act(buttons.filter(({ label }) => label === 'Release…'));
        const kept = before.holders.filter(({ member }) => after.holders.some((each) => each.member === member));
        const free = kept.reduce((left, { permits }) => left - permits, size - (before.restingPermits ?? 0));
        expect(text).toMatch(new RegExp(`so that ${free} (is|are) free`));
      }
    });

    test('offer a release for each holder, cooldown and hand-off', async () => {
      for await (const { before, buttons, act } of randomPages(processes)) {
        const { key, holders, restMs, handedOff } = before;
        const offered = buttons.filter(({ label }) => label === 'Release…');
        expect([key, offered.length]).toEqual([key, holders.length + Number(restMs !== undefined || handedOff)]);
        if (offered.length > 0) await act(offered);
      }
    });
  });
});
