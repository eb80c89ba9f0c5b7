import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import upng from '@pdf-lib/upng';
import { chromium, type Browser } from 'playwright-core';
import type { Cleanup } from '../../testkit/cleanup.ts';
import { root } from '../../testkit/run.mjs';
import { findChromium } from '../../testkit/servers/index.ts';
import type { Picture } from './pictures.ts';

/** Screenshots that appear in the docs are also saved here. */
const docs = join(root, 'docs/images');

/** How long to wait for every process to respond and for the rows to stop moving. */
const SETTLED_MS = 4_000;

const SCREEN = { viewport: { width: 1_120, height: 700 }, deviceScaleFactor: 1.5 };

/** Takes pictures of pages in Chromium. */
export class Camera {
  #browser;
  #folder;

  /** @param folder where the pictures go */
  constructor(browser: Browser, folder: string) {
    this.#browser = browser;
    this.#folder = folder;
  }

  static async open(folder: string, cleanup: Cleanup) {
    const executablePath = findChromium();
    if (!executablePath) throw new Error('There is no Chromium here: install it, or name a browser in CHROMIUM');
    const browser = await chromium.launch({ executablePath, args: ['--disable-gpu'] });
    cleanup.add(() => browser.close());
    await Promise.all([folder, docs].map((each) => mkdir(each, { recursive: true })));
    return new Camera(browser, folder);
  }

  async take({ name, view = '#/', options, before, click, chinese, inDocs }: Picture, url: string) {
    for (const locale of chinese ? ['en', 'zh'] : ['en']) {
      const file = locale === 'en' ? `${name}.png` : `${name}.${locale}.png`;
      const context = await this.#browser.newContext({ ...SCREEN, locale, ...options });
      const page = await context.newPage();
      await page.goto(url + view);
      await sleep(SETTLED_MS);
      await before?.(page);
      if (click) await page.locator(click).first().click();
      const png = smallPng(await page.screenshot());
      await context.close();
      for (const each of inDocs ? [this.#folder, docs] : [this.#folder]) await writeFile(join(each, file), png);
    }
  }
}

/** A palette of 256 colours cuts the size to about a third. */
function smallPng(png: Buffer) {
  /** The package's types omit the `default` property of its CommonJS export. */
  const UPNG: typeof upng = Reflect.get(upng, 'default');
  const image = UPNG.decode(new Uint8Array(png).buffer);
  return Buffer.from(UPNG.encode(UPNG.toRGBA8(image), image.width, image.height, 256));
}
