import { setTimeout as sleep } from 'node:timers/promises';
import type { BrowserContextOptions, Page } from 'playwright-core';
import type { Site } from './shop.ts';

export interface Picture {
  /** The file name, which gets a language suffix except for English. */
  name: string;
  site?: Site | 'sale';
  /** The hash in the address. */
  view?: string;
  options?: BrowserContextOptions;
  /** The selector to click before the screenshot. */
  click?: string;
  /** Runs before the click. */
  before?: (page: Page) => Promise<void>;
  /** Whether to take a Chinese screenshot too. */
  chinese?: boolean;
  /** Whether a page of the documentation shows it. */
  inDocs?: boolean;
}

const PHONE = { viewport: { width: 390, height: 780 }, isMobile: true, hasTouch: true };
const TALL = { viewport: { width: 1_120, height: 960 } };
const STUCK = '#/lock/stock%3A4711';

/** A sale in which a node dies. */
const burst: Picture['before'] = async (page) => {
  // The previous picture's burst may still be saving its orders, and the demo starts no other burst until then.
  if (await page.getByText('Users are arriving').isVisible()) {
    await page.getByText('has stopped after its').waitFor({ timeout: 120_000 });
  }
  await page.getByRole('button', { name: 'Start the burst' }).click();
  await page
    .getByRole('figure', { name: 'Orders a second' })
    .getByText(/^recent peak [1-9]/)
    .waitFor();
  await sleep(2_000);
  await page.getByRole('button', { name: 'Kill node-2' }).click();
  await page.getByText('node-2 has restarted').waitFor();
  await page.getByRole('button', { name: 'Kill node-2' }).waitFor();
};

export const pictures: readonly Picture[] = [
  { name: 'locks', chinese: true, inDocs: true },
  { name: 'locks-dark', options: { colorScheme: 'dark' }, chinese: true, inDocs: true },
  { name: 'lock', view: STUCK, click: 'button.danger', chinese: true, inDocs: true },
  { name: 'activity', view: '#/activity', chinese: true, inDocs: true },
  { name: 'activity-dark', view: '#/activity', options: { colorScheme: 'dark' } },
  { name: 'processes', view: '#/processes' },
  { name: 'tasks', view: '#/tasks', chinese: true, inDocs: true },
  { name: 'tasks-dark', view: '#/tasks', options: { colorScheme: 'dark' } },
  { name: 'tasks-run', view: '#/tasks', click: '.tasks .action button' },
  { name: 'phone', options: PHONE },
  { name: 'phone-dark', options: { ...PHONE, colorScheme: 'dark' } },
  { name: 'phone-tasks', view: '#/tasks', options: PHONE },
  { name: 'phone-tasks-dark', view: '#/tasks', options: { ...PHONE, colorScheme: 'dark' } },
  { name: 'phone-pause', view: '#/tasks', options: PHONE, click: 'button[aria-label^=Pause]' },
  { name: 'phone-lock', view: STUCK, options: PHONE },
  { name: 'phone-activity', view: '#/activity', options: PHONE },
  { name: 'empty', site: 'quiet' },
  { name: 'crowd', site: 'crowd' },
  { name: 'sale', site: 'sale', view: '', before: burst, options: TALL, inDocs: true },
  { name: 'sale-dark', site: 'sale', view: '', before: burst, options: { ...TALL, colorScheme: 'dark' } },
];
