import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

/** What `dist/lua/index.json` says about a script. */
export interface PublishedScript {
  readonly file: string;
  readonly sha1: string;
  readonly keys: readonly string[];
  /** Whether the script takes the keys of several locks. */
  readonly repeats?: true;
  readonly args: readonly string[];
  /** Arguments that may follow, all or none. */
  readonly optional?: readonly string[];
  readonly description: string;
}

/** The built script files, and their protocol version. */
export function publishedScripts(): { readonly protocol: number; readonly scripts: Record<string, PublishedScript> } {
  const path = createRequire(import.meta.url).resolve('nestjs-redis-lock/lua/index.json');
  return JSON.parse(readFileSync(path, 'utf8')) as ReturnType<typeof publishedScripts>;
}
