import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

const store = join(import.meta.dirname, '../../../libs/redis-lock/src/store');

/** The digests of the library's scripts in a store folder and its subfolders. */
export async function digestsIn(folder: string): Promise<string[]> {
  const names = await readdir(join(store, folder), { recursive: true });
  const files = names.filter((name) => /(?<!\.spec|\.d)\.ts$/.test(name));
  const digests = new Set<string>();
  // Imports one file at a time, because Jest mixes up a module that several others load concurrently.
  for (const name of files) {
    const module = (await import(pathToFileURL(join(store, folder, name)).href)) as Record<string, { sha?: string }>;
    for (const { sha } of Object.values(module)) if (sha !== undefined) digests.add(sha);
  }
  return [...digests];
}
