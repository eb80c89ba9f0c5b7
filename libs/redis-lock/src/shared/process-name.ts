import { hostname } from 'node:os';

/** Returns `<hostname>-<pid>`, the prefix of the names of this process's members. */
export function processName(): string {
  return `${hostname().replace(/[^\w.-]/g, '_')}-${process.pid}`;
}

/** Returns the process that a member belongs to. The fields are undefined if the name has another format. */
export function processOf(member: string): { readonly host: string | undefined; readonly pid: number | undefined } {
  const [, host, pid] = /^(.+)-(\d+)-[0-9a-f]{32}#\d+$/.exec(member) ?? [];
  return { host, pid: pid === undefined ? undefined : Number(pid) };
}
