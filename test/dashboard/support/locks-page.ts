import type { BrowserContextOptions, Locator, Page } from 'playwright-core';
import type { NestFixture } from '../../nest/support/nest-fixture.js';
import { waitFor } from '../../support/time/wait-for.js';
import type { TestBrowser } from './browser.js';

/** Opens the dashboard, and waits for its first frame. */
export async function openLocks(browser: TestBrowser, url: string, options?: BrowserContextOptions): Promise<Page> {
  const page = await browser.newPage(options);
  await page.goto(url);
  await untilLive(page);
  return page;
}

/** Waits until the page is connected, in whatever language. */
export async function untilLive(page: Page): Promise<void> {
  await page.locator('body:has(main:not(.stale)) footer', { hasText: 'nestjs-redis-lock' }).waitFor();
}

/** Waits until an element shows text, and returns it as a user sees it. A new row is empty until it has been painted. */
export async function textOf(place: Locator): Promise<string> {
  await waitFor(async () => (await place.innerText()) !== '', { what: `${String(place)} shows text` });
  return (await place.innerText()).replace(/\s+/g, ' ').trim();
}

/** Waits until so many elements are there. */
export async function untilCount(places: Locator, count: number): Promise<void> {
  await waitFor(async () => (await places.count()) === count, { what: `${count} of ${String(places)} are there` });
}

/** The row of a lock, a holder, a process or a task. */
export const rowOf = (page: Page, name: string): Locator =>
  page.getByRole('row').filter({ has: page.getByRole('rowheader', { name }) });

export interface Elsewhere {
  host?: string;
  pid?: number;
  /** How long it has held the lock. */
  heldMs?: number;
  /** Whether it has confirmed the grant. */
  confirmed?: boolean;
}

/** Writes a hold of another machine into Redis. It's never renewed, and its holder can't be notified. */
export async function lockOnHost(
  fixture: NestFixture,
  key: string,
  { host = 'web-2', pid = 411, heldMs = 0, confirmed = true }: Elsewhere = {},
): Promise<void> {
  const hold = `${host}-${pid}-${'0'.repeat(32)}#1/${(Date.now() - heldMs) * 1_000}`;
  const fields = { [hold]: '', ...(!confirmed && { '@until': Date.now() + 600_000 }) };
  await fixture.redis.multi().hset(fixture.redisKey(key), fields).pexpire(fixture.redisKey(key), 600_000).exec();
}
