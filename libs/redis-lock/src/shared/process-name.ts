import { hostname } from 'node:os';

/** `<hostname>-<pid>`: what the names of this process' members begin with. */
export function processName(): string {
  return `${hostname().replace(/[^\w.-]/g, '_')}-${process.pid}`;
}

/** The process that a member belongs to. Undefined if a store's own name doesn't say. */
export function processOf(member: string): { readonly host: string | undefined; readonly pid: number | undefined } {
  const [, host, pid] = /^(.+)-(\d+)-[0-9a-f]{32}#\d+$/.exec(member) ?? [];
  return { host, pid: pid === undefined ? undefined : Number(pid) };
}
