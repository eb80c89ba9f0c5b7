import { codeBlocks, type CodeBlock } from '../markdown.js';
import { readPage } from '../pages.js';
import { compile, temporaryFolder } from '../run.js';

/** What a reader adds to a block after copying it. */
interface Additions {
  /** The names that the block uses without defining them. */
  given?: Record<string, unknown>;
  /** Replaces the block's placeholder with real work. */
  replace?: [placeholder: string | RegExp, code: string];
}

/** Returns the page's first code block that contains the text. */
export function findBlock(page: string, text: string): CodeBlock {
  const block = codeBlocks(page, readPage(page)).find(({ code }) => code.includes(text));
  if (!block) throw new Error(`${page} has no block with ${text}`);
  return block;
}

/** Returns the code of that block. */
export function blockOf(page: string, text: string): string {
  return findBlock(page, text).code;
}

/** Runs the page's first code block that contains the text, and returns its exports. */
export async function importRecipe<Exports>(
  page: string,
  text: string,
  { given = {}, replace }: Additions = {},
): Promise<Exports> {
  const original = blockOf(page, text);
  const code = replace ? original.replace(...replace) : original;
  if (replace && code === original) throw new Error(`The block in ${page} has no ${String(replace[0])}`);
  return importCode(code, given);
}

/** Runs TypeScript that uses the given names without defining them, and returns its exports. */
export async function importCode<Exports>(code: string, given: Record<string, unknown>): Promise<Exports> {
  await using folder = await temporaryFolder();
  const shared = (await import(await folder.write('given.js', 'export default {};'))) as { default: object };
  Object.assign(shared.default, given);
  const prelude = `import given from './given.js'; const { ${Object.keys(given).join(', ')} } = given;`;
  return (await import(await folder.write('recipe.js', prelude + compile(code)))) as Exports;
}
