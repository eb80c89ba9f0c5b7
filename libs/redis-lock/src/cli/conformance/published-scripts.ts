import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

/** A script as the package publishes it for clients in other languages. */
export interface PublishedScript {
  readonly lua: string;
  /** The names of its KEYS, in order. */
  readonly keys: readonly string[];
}

/** The protocol version, and the published scripts by name. */
export interface Protocol {
  readonly version: number;
  readonly scripts: Readonly<Record<string, PublishedScript>>;
}

interface Index {
  readonly protocol: number;
  readonly scripts: Readonly<Record<string, { readonly file: string; readonly keys: readonly string[] }>>;
}

/** Reads the scripts from the files that a client in another language reads. */
export function readProtocol(): Protocol {
  const { resolve } = createRequire(import.meta.url);
  const read = (file: string): string => readFileSync(resolve(`nestjs-redis-lock/lua/${file}`), 'utf8');
  const { protocol, scripts } = JSON.parse(read('index.json')) as Index;
  const texts = Object.entries(scripts).map(([name, { file, keys }]) => [name, { lua: read(file), keys }]);
  return { version: protocol, scripts: Object.fromEntries(texts) as Protocol['scripts'] };
}
