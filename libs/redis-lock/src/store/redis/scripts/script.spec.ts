import { readdirSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { compose, lua, type Lua, type Script } from './script.js';

/** The exports of the modules in a folder, by module and name. */
async function exportsOf(folder: string): Promise<[name: string, value: unknown][]> {
  const files = readdirSync(new URL(folder, import.meta.url), { recursive: true, encoding: 'utf8' });
  const exported: [string, unknown][] = [];
  for (const file of files.filter((name) => /(?<!\.spec)\.ts$/.test(name))) {
    const module = (await import(folder + file.replace(/ts$/, 'js'))) as object;
    for (const [name, value] of Object.entries(module)) exported.push([`${file} ${name}`, value]);
  }
  return exported;
}

const found = [...(await exportsOf('./')), ...(await exportsOf('../../redlock/scripts/'))];
const has = (value: unknown, member: string): boolean => typeof value === 'object' && value !== null && member in value;
const scripts = found.filter((each): each is [string, Script<never, unknown>] => has(each[1], 'sha'));
const fragments = found.filter((each): each is [string, Lua] => has(each[1], 'parts'));

/** The globals of Lua and Redis, and the keywords that can precede a bracket. */
const KNOWN =
  'and elseif error function if ipairs math not or pcall redis return string table tonumber type unpack while'.split(
    ' ',
  );

/** The names that are called, or read as the clock, before any fragment defines them. */
function missingIn(text: string): string[] {
  const code = text
    .replace(/(local function \w+)\(([\w, ]+)\)/g, '$1() local $2;')
    .replace(/--.*/g, '')
    .replace(/'[^']*'/g, "''")
    .replace(/\bKEYS\[\d\]/g, 'KEYS');
  const defined = new Set(KNOWN);
  const missing = new Set<string>();
  for (const [, local, used] of code.matchAll(/\blocal (?:function )?([\w, ]+)|(?<![.\w])(\w+(?=[(.])|now\b)/g)) {
    for (const name of local?.split(/, | /) ?? []) defined.add(name);
    if (used && !/^\d/.test(used) && !defined.has(used)) missing.add(used);
  }
  return [...missing];
}

describe('compose', () => {
  const ONE = lua`
local function one() return redis.call('GET', KEYS[lock]) end
`;
  const TWO = lua`${ONE}
local function two() return one() end
`;

  test('inserts each fragment once, where it is first included', () => {
    const script = lua`
if ARGV[1] then return 1 end
${TWO}${ONE}
return two() + one()
`;
    expect(compose(['queue', 'lock'], script)).toBe(`
if ARGV[1] then return 1 end

local function one() return redis.call('GET', KEYS[2]) end

local function two() return one() end

return two() + one()
`);
  });

  test('throws if a fragment uses a key that the script does not have', () => {
    expect(() => compose(['queue', 'fence'], TWO)).toThrow('has the KEYS queue, fence, but uses KEYS[lock]');
  });

  test('throws for a fragment inside a block, where its definitions would be out of scope afterwards', () => {
    expect(() => compose(['lock'], lua`if ARGV[1] then ${ONE} end`)).toThrow('not after "if ARGV[1] then "');
  });
});

describe('Every script', () => {
  test('is checked by a helper that finds undefined names', () => {
    expect(missingIn("local a, b = one(), now\nlocal function one() return text('two()') end")).toEqual([
      'one',
      'now',
      'text',
    ]);
  });

  test.each(scripts)('%s defines each name before using it', (_, { lua: text }) => {
    expect(missingIn(text)).toEqual([]);
  });

  test.each(fragments)('%s includes the fragments that it needs', (_, fragment) => {
    expect(missingIn(compose(['lock', 'queue', 'fence', 'members', 'answer'], fragment))).toEqual([]);
  });
});
