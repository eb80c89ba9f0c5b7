import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from '@jest/globals';
import * as library from 'nestjs-redis-lock';
import { createLockClient, LockError } from 'nestjs-redis-lock';
import { DEFAULTS } from '../../libs/redis-lock/src/client/options/option-table.js';
import { startRedis } from '../../testkit/servers/index.ts';
import { anchors, codeBlocks, links, sections, table, tableRows } from './markdown.js';
import { originals, pages as documentation, readPage as read } from './pages.js';
import { eventFields, typeCheck } from './type-check.js';
import { describeWithRedisServer, newRedis } from '../support/servers/redis.js';

const root = join(import.meta.dirname, '../..');
const broken = 'test/docs/broken.md';
const guides = [
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'RELEASING.md',
  'SECURITY.md',
  'scripts/README.md',
  'test/README.md',
];
const tools = ['chaos', 'matrix', 'siege', 'simulate'].map((name) => `scripts/${name}/README.md`);
const exampleApp = ['apps/flash-sale/UPGRADING.md', 'apps/flash-sale/UPGRADING.zh.md'];
const pages = [...documentation, ...guides, ...tools, ...exampleApp];

/** What stands below a heading of a page. */
function section(page: string, title: string): string {
  const text = sections(read(page)).get(title);
  if (text === undefined) throw new Error(`${page} has no section "${title}"`);
  return text;
}

/** The text in backticks of a cell, or the cell. */
const plain = (cell = ''): string => /`(.+?)`/.exec(cell)?.[1] ?? cell;

describe('code blocks', () => {
  const blocks = [...originals, ...guides, broken].flatMap((page) => codeBlocks(page, read(page)));
  // The blocks with Prisma need a generated client, so the spec that runs them also compiles them.
  const problems = typeCheck(blocks.filter(({ language, file }) => language === 'ts' && !file?.startsWith('prisma')));

  it('are TypeScript that compiles, or are marked as another language', () => {
    expect(problems.filter(({ at }) => !at.startsWith(broken))).toEqual([]);
    const languages = new Set(blocks.map(({ language }) => language));
    expect([...languages].sort()).toEqual(['diff', 'dockerfile', 'mermaid', 'prisma', 'sh', 'text', 'ts', 'yaml']);
  });

  it.each(['README.md', 'docs/decorators.md'])('are found in %s', (page) => {
    const found = blocks.filter((block) => block.page === page && block.language === 'ts');
    expect(found).toHaveLength(read(page).match(/```(?:[jt]sx?|javascript|typescript)\b/g)?.length ?? 0);
    expect(found.length).toBeGreaterThan(1);
  });

  it('name only specs that exist', () => {
    const specs = blocks.flatMap(({ runBy }) => runBy ?? []);
    expect(specs.filter((spec) => !existsSync(join(root, spec)))).toEqual([]);
    expect(specs).not.toEqual([]);
  });

  it('with errors are reported, each at its line', () => {
    const lineOf = (text: string): string => `${broken}:${read(broken).split('\n').indexOf(text) + 1}`;
    expect(problems.filter(({ at }) => at.startsWith(broken))).toEqual([
      {
        at: lineOf("await locks.run(lockKey`stock:${id}`, restock, { leaseTime: '10s' });"),
        message: expect.stringContaining("'leaseTime' does not exist"),
      },
      { at: lineOf("await locks.run('stock', () => 1);"), message: "Cannot find name 'locks'." },
      {
        at: lineOf("import { LockServise } from 'nestjs-redis-lock';"),
        message: expect.stringContaining("no exported member named 'LockServise'"),
      },
      { at: lineOf('export const broken = ;'), message: 'Expression expected.' },
    ]);
  });
});

describe('the comparison in README.md', () => {
  const { head, rows } = table(section('README.md', 'How it compares'));

  it('has the figures of the benchmark', () => {
    const compared = rows.filter(([label = '']) => /^(Locks|Requests)\/s|, ms/.test(label));
    const shown = compared.map((cells) => cells.slice(1).map((cell) => cell.replaceAll('**', '')));
    expect(shown).toEqual(compared.map(([label]) => head.slice(1).map((name) => benchmarkFigure(label, name))));
    expect(shown).not.toEqual([]);
  });
});

describe('the tables of options and errors', () => {
  it('list the same defaults as the code', () => {
    const rows = tableRows(section('docs/options.md', 'Options')).map(([option, value]) => [
      plain(option),
      plain(value),
    ]);
    expect(Object.fromEntries(rows)).toEqual({
      reentrant: 'unset',
      replicas: 'unset',
      ...Object.fromEntries(defaults(DEFAULTS)),
    });
  });

  it('list every error with its code and its HTTP status', () => {
    const rows = tableRows(section('docs/errors.md', 'Errors')).map(([name, code, , http]): [string, unknown] => [
      plain(name),
      { code: plain(code), statuses: http?.match(/\d{3}/g)?.map(Number) },
    ]);
    const expected = new Map<string, { code: string; statuses: number[] }>();
    for (const { name, code, httpStatus } of exampleErrors()) {
      expected.set(name, { code, statuses: [...(expected.get(name)?.statuses ?? []), httpStatus] });
    }
    expect(Object.fromEntries(rows)).toEqual(Object.fromEntries(expected));
    expect(new Set(expected.keys())).toEqual(exportedErrors());
  });
});

describe('docs/lock-reference.md', () => {
  it('lists every event with its fields', () => {
    const rows = tableRows(section('docs/lock-reference.md', 'Events'));
    const fields = rows.map(([name, , cell = '']) => {
      // A colon starts an explanation, which runs to the end of its sentence.
      return [plain(name), words(cell.replaceAll(/:[^.]*/g, '')).sort()];
    });
    const declared = eventFields().map(([name, all]) => [
      name,
      all.filter((field) => field !== 'key' && field !== 'template').sort(),
    ]);
    expect(Object.fromEntries(fields)).toEqual(Object.fromEntries(declared));
  });
});

describe('links, commands and licences', () => {
  it.each(pages)('every link in %s that points into the repository resolves', (page) => {
    const dead = links(read(page)).filter((target) => {
      if (/^https?:/.test(target)) return false;
      const [path = '', anchor] = target.split('#');
      const file = path === '' ? page : join(dirname(page), path);
      return !existsSync(join(root, file)) || (anchor !== undefined && !anchors(read(file)).includes(anchor));
    });
    expect(dead).toEqual([]);
  });

  it.each(pages)('every npm script in %s exists', (page) => {
    const { scripts } = JSON.parse(read('package.json')) as { scripts: Record<string, string> };
    const named = [...read(page).matchAll(/\bnpm (?:run ([\w:]+)|(test|start)\b)/g)].map(
      ([, run, known]) => run ?? known,
    );
    expect(named.filter((name) => name === undefined || !(name in scripts))).toEqual([]);
  });

  it('README.md, docs/README.md or docs/upgrading.md links to every page of the manual', () => {
    const reference = links(read('docs/README.md') + read('docs/upgrading.md')).map((page) => `docs/${page}`);
    const listed = [...links(section('README.md', 'Documentation')), ...reference];
    expect(originals.filter((page) => !page.endsWith('README.md') && !listed.includes(page))).toEqual([]);
  });
});

describeWithRedisServer('the user that docs/redis-setups.md creates in Redis', () => {
  it('has every permission that a lock needs', async () => {
    const page = 'docs/redis-setups.md';
    const command = codeBlocks(page, read(page)).find(({ code }) => code.startsWith('ACL SETUSER'));
    const [name = '', ...args] = command?.code.trim().split(' ') ?? [];
    const redis = await startRedis();
    const admin = newRedis(redis.url);
    try {
      await admin.call(name, ...args);
      await using locks = createLockClient({ connection: redis.url.replace('//', '//locks:password@') });
      await locks.run('a', async (lock) => lock.extend('1m'));
      const resting = await locks.acquire('b', { minHold: '2s' });
      expect(await resting.release()).toBe('kept');
      expect(await locks.isLocked('b')).toBe(true);
      const next = await locks.acquire('b');
      expect(await next.release()).toBe('released');
      expect(await admin.call('ACL', 'LOG')).toEqual([]);
    } finally {
      admin.disconnect();
      await redis.stop();
    }
  });
});

/** A cell of a table in docs/internals/benchmark.md. */
function benchmarkFigure(label: string | undefined, competitor: string): string | undefined {
  return ['A Nest route', 'Free keys', 'One contended key']
    .map((title) => table(section('docs/internals/benchmark.md', title)))
    .map(({ head, rows }) => rows.find(([first]) => first === label)?.[head.indexOf(competitor)])
    .find(Boolean);
}

/** What is in backticks. */
function words(text = ''): string[] {
  return [...text.matchAll(/`(\w+)`/g)].map(([, word = '']) => word);
}

/** `DEFAULTS` as the table writes them. */
function defaults(values: object, path = ''): [option: string, value: string][] {
  return Object.entries(values).flatMap(([name, value]: [string, unknown]): [string, string][] =>
    typeof value === 'object' && value !== null
      ? defaults(value, `${path}${name}.`)
      : [[path + name, written(value as string | number | boolean)]],
  );
}

function written(value: string | number | boolean): string {
  if (value === Infinity) return 'none';
  if (typeof value === 'string') return `'${value}'`;
  if (typeof value === 'boolean' || value === 0) return String(value);
  return value % 1000 === 0 ? `'${value / 1000}s'` : `'${value}ms'`;
}

/** The names of the error classes that the library exports, less their base. */
function exportedErrors(): Set<string> {
  const isError = (value: unknown): value is new () => LockError =>
    typeof value === 'function' && value.prototype instanceof LockError;
  return new Set(
    Object.values<unknown>(library)
      .filter(isError)
      .map(({ name }) => name),
  );
}

/** One of each kind, and one more where a kind has two answers. */
function exampleErrors(): LockError[] {
  return [
    new library.LockBusyError('k', 'held', undefined),
    new library.LockTimeoutError('k', 1, undefined, 1),
    new library.LockAbortedError('k', undefined),
    new library.LockShutdownError('k'),
    new library.LockUnavailableError('k', 'down'),
    new library.LockLostError('k', 'expired', 1),
    new library.FencedError('k', 1, 2),
    new library.LockTransactionError('k', 'staleRead', 'refused'),
    new library.LockAnswerNotKeptError('k', 'tooLarge'),
    new library.LockArgumentError('wrong', 'k'),
    new library.LockArgumentError('wrong', 'k', { fromRequest: 'params.id' }),
    new library.LockWarningError('DURATION_TOO_SHORT', 'wrong'),
  ];
}
