import type { Finding } from '../doctor/run-checks.js';
import type { Status } from '../doctor/check.js';
import type { Style, Output } from './output.js';
import { printable } from '../../shared/printable.js';
import { wrap } from './wrap.js';

const COLORS: Readonly<Record<Status, Parameters<Style>[0]>> = {
  PASS: 'green',
  WARN: 'yellow',
  FAIL: 'red',
  SKIP: 'dim',
};

const NAME_WIDTH = 18;
const INDENT = 5 + NAME_WIDTH;

/** Formats one finding. @param showServers whether to name the servers that it applies to. */
export function findingText(
  { status, check, servers, found, remedy }: Finding,
  { style, width }: Output,
  showServers: boolean,
): string {
  const where = showServers && servers.length > 0 ? ` [${servers.join(', ')}]` : '';
  const texts = [printable(found) + where, ...(remedy === undefined ? [] : [`→ ${printable(remedy)}`])];
  const [first = '', ...rest] = texts.flatMap((text) => wrap(text, width === undefined ? Infinity : width - INDENT));
  const head = `${style(COLORS[status], status)} ${check.padEnd(NAME_WIDTH)}${first}`;
  return [head, ...rest.map((line) => ' '.repeat(INDENT) + line), ''].join('\n');
}
