import { jest } from '@jest/globals';
import { forJest } from '../../scripts/matrix/page-app.ts';
import { codeBlocks } from './markdown.js';
import { readPage } from './pages.js';
import { compile, temporaryFolder } from './run.js';

/** The default of Jest and of Vitest. */
const TEST_TIMEOUT_MS = 5_000;

/** Adds the hooks and tests of the page's spec with this text to the calling file, so give each spec a file of its own. */
export async function importGuideSpec(page: string, text: string): Promise<void> {
  const spec = codeBlocks(page, readPage(page)).find(({ code }) => code.includes(text));
  if (!spec) throw new Error(`${page} has no ${text}`);
  jest.setTimeout(TEST_TIMEOUT_MS);
  await using folder = await temporaryFolder();
  await import(await folder.write('spec.js', compile(forJest(spec.code))));
}
