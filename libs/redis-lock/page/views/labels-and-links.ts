import { html, type TemplateResult } from 'lit-html';
import { DASHBOARD_ON } from '../../src/dashboard/actions.js';
import type { Problem } from '../../src/dashboard/frames.js';
import type { LockMember } from '../../src/shared/lock-members.js';
import { printable } from '../../src/shared/printable.js';
import { hrefOfLock } from '../data/route.js';
import { text } from '../texts/index.js';

/**
 * Renders untrusted text. It can't change the direction of the text around it, and its invisible characters are
 * escaped.
 */
export const untrusted = (words: string): TemplateResult => html`<bdi>${printable(words)}</bdi>`;

type Process = Partial<Pick<LockMember, 'host' | 'pid' | 'member'>>;

/** The name of a process, in two parts: its host, and its ID if that's known. */
export function processParts({ host, pid, member }: Process): [host: string, pid: string] {
  return [printable(host ?? member ?? text.somebody), pid === undefined ? '' : printable(text.pid(pid))];
}

/** The name of a process, as plain text. */
export const processName = (process: Process): string => processParts(process).join('');

/** Who has taken an action, as plain text. */
export function actorName(by: string): string {
  return printable(by.startsWith(DASHBOARD_ON) ? text.dashboardOn(by.slice(DASHBOARD_ON.length)) : by);
}

/** What has gone wrong, as plain text. */
export function problemText(problem: Problem): string {
  return (problem.unread ? text.unread[problem.unread] : '') + printable(text.problem(problem));
}

export const keyLink = (key: string): TemplateResult =>
  html`<a class="key" href=${hrefOfLock(key)} title=${printable(key)}>${untrusted(key)}</a>`;

/** Links to the first keys of many. */
export function keyLinks(keys: readonly string[], all: number): TemplateResult {
  const rest = all - keys.length;
  return html`<ul class="keys">
    ${keys.map((key) => html`<li>${keyLink(key)}</li>`)}
    ${rest > 0 && keys.length > 0 ? html`<li class="muted">${text.andMore(rest)}</li>` : undefined}
  </ul>`;
}

/** The text that replaces an empty list or view. */
export const placeholder = (words: string): TemplateResult => html`<p class="nothing">${words}</p>`;
