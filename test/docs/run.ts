import { fork } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import ts from 'typescript';
import type { CodeBlock } from './markdown.js';
import type { Problem } from './type-check.js';

const here = import.meta.dirname;
const cache = join(here, '../../node_modules/.cache');

/** What Nest needs of the compiler; types are checked elsewhere. */
const COMPILER_OPTIONS: ts.CompilerOptions = {
  target: ts.ScriptTarget.ES2023,
  module: ts.ModuleKind.ES2022,
  experimentalDecorators: true,
  emitDecoratorMetadata: true,
  inlineSourceMap: true,
};

/** A Redis in a block. */
const REDIS_URL = /redis:\/\/[\w.-]+:\d+/g;

/**
 * Runs TypeScript blocks in a process of their own, one after another, against the built library, and tells which of them
 * failed. One that ends with an error fails, and one that does not end.
 * @param servers as many servers of Redis as a block names.
 */
export async function runBlocks(blocks: readonly CodeBlock[], servers: readonly string[]): Promise<Problem[]> {
  await using folder = await temporaryFolder();
  const modules = new Map<string, CodeBlock>();
  for (const [index, block] of blocks.entries()) {
    const path = await folder.write(toJs(block.file ?? `block-${index}.ts`), moduleOf(block, servers));
    modules.set(pathToFileURL(path).href, block);
  }
  const preludes = new Set(blocks.map(({ prelude }) => prelude).filter((name) => name !== undefined));
  for (const name of preludes) await folder.write(`${name}.run.js`, compile(preludeText(`${name}.run`)));
  for (const [name, code] of generatedFiles()) await folder.write(toJs(name), compile(code));
  return await runInOrder(modules, servers[0]);
}

/** What `nest new shop` has made, beside the files that a page shows: path below `test/docs`, text. */
export function generatedFiles(): [path: string, code: string][] {
  const folder = 'shop/src';
  return readdirSync(join(here, folder)).map((name) => [
    `${folder}/${name}`,
    readFileSync(join(here, folder, name), 'utf8'),
  ]);
}

export function toJs(path: string): string {
  return path.replace(/\.ts$/, '.js');
}

/** A folder in which modules find the packages of this repository. */
export async function temporaryFolder() {
  await mkdir(cache, { recursive: true });
  const root = await mkdtemp(join(cache, 'docs-'));
  await writeFile(join(root, 'package.json'), '{ "type": "module" }');
  return {
    root,
    async write(name: string, text: string): Promise<string> {
      const path = join(root, name);
      await mkdir(dirname(path), { recursive: true });
      await writeFile(path, text);
      return path;
    },
    [Symbol.asyncDispose]: async () => rm(root, { recursive: true }),
  };
}

/** As JavaScript. */
export function compile(code: string, before: ts.TransformerFactory<ts.SourceFile>[] = []): string {
  return ts.transpileModule(code, { compilerOptions: COMPILER_OPTIONS, transformers: { before } }).outputText;
}

/** On the line of the block's first statement stands what it uses without showing it. */
function moduleOf({ code, prelude }: CodeBlock, servers: readonly string[]): string {
  const named = [...new Set(code.match(REDIS_URL))];
  const own = code.replace(REDIS_URL, (url) => servers[named.indexOf(url)] ?? 'no such server');
  if (prelude === undefined) return compile(own);
  const names = [...preludeText(prelude).matchAll(/^export declare \w+ (\w+)/gm)].map(([, name]) => name);
  return compile(`import { ${names.join(', ')} } from './${prelude}.run.js'; ${own}`);
}

function preludeText(name: string): string {
  return readFileSync(join(here, `preludes/${name}.ts`), 'utf8');
}

async function runInOrder(modules: ReadonlyMap<string, CodeBlock>, redisUrl: string | undefined): Promise<Problem[]> {
  const runner = fork(join(here, 'run-in-order.mjs'), [...modules.keys()], {
    env: { ...process.env, REDIS_URL: redisUrl, NODE_ENV: 'test' },
    execArgv: ['--enable-source-maps'],
    silent: true,
  });
  const waiting = new Map(modules);
  const problems: Problem[] = [];
  const tell = ({ page, line }: CodeBlock, message: string): unknown =>
    problems.push({ at: `${page}:${line}`, message });
  runner.on('message', ({ url, error }: { url: string; error?: string }) => {
    const block = waiting.get(url);
    waiting.delete(url);
    if (block && error !== undefined) tell(block, error);
  });
  await new Promise((resolve) => runner.once('exit', resolve));
  for (const [url, block] of waiting) tell(block, `The process has ended before it: ${fileURLToPath(url)}`);
  return problems;
}
