import { forJest } from '../../scripts/matrix/page-app.mjs';
import { codeBlocks } from './markdown.js';
import { readPage } from './pages.js';
import { compile, temporaryFolder } from './run.js';

const PAGE = 'docs/testing.md';

/** Adds the hooks and tests of a spec in the testing guide to the calling file, so give each spec a file of its own. */
export async function importGuideSpec(file: string): Promise<void> {
  const spec = codeBlocks(PAGE, readPage(PAGE)).find((block) => block.file === file);
  if (!spec) throw new Error(`${PAGE} has no ${file}`);
  await using folder = await temporaryFolder();
  await import(await folder.write('spec.js', compile(forJest(spec.code))));
}
