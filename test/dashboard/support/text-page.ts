import { jest } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock/core';
import { PageState } from '../../../libs/redis-lock/page/data/page-state.js';
import type { Frame } from '../../../libs/redis-lock/src/dashboard/frames.js';
import type { Reporter } from '../../../libs/redis-lock/src/dashboard/reporting/reporter.js';
import { PageServer } from '../../../libs/redis-lock/src/dashboard/server/page-server.js';

type View = (ui: object, key?: string) => unknown;

/** The type checker doesn't follow these imports. It checks the views by themselves, with the browser's globals. */
const load = async (name: string) =>
  (await import(`../../../libs/redis-lock/page/views/${name}.js`)) as Record<'lockView' | 'dialogView', View>;
const [{ lockView }, { dialogView }] = [await load('lock'), await load('dialog')];

/** A button, and the text of the table row that it's in. */
export interface Button {
  readonly label: string;
  readonly row: string;
  readonly click: () => void;
}

/**
 * The page of one lock, with its real views and its real server, but without a browser or HTTP, so that it runs on
 * virtual time. Call `restoreGlobals` after the test.
 */
export class TextPage {
  readonly state = new PageState();
  /** The bodies of the requests that its actions have sent. */
  readonly posted: { member?: string }[] = [];
  private readonly server: PageServer;
  private leave = (): void => undefined;
  private key = '';

  constructor(client: LockClient, reporter?: Reporter) {
    this.server = new PageServer({
      client: client as never,
      reporter,
      instance: 'default',
      actions: true,
      taskActions: false,
    });
    Object.assign(globalThis, { document: { querySelector: () => null }, location: { origin: '', pathname: '' } });
    jest.spyOn(globalThis, 'fetch').mockImplementation(async (_, init) => this.post(init?.body as string));
  }

  static restoreGlobals(): void {
    for (const name of ['document', 'location']) Reflect.deleteProperty(globalThis, name);
    jest.restoreAllMocks();
  }

  open(key: string): void {
    this.leave();
    this.key = key;
    const response = {
      req: {},
      socket: {},
      writeHead: () => undefined,
      write: (text: string) => this.state.apply(JSON.parse(text.slice('data: '.length)) as Frame),
      end: () => this.leave(),
      on: () => undefined,
      once: (_: 'close', leave: () => void) => (this.leave = leave),
    };
    void this.server.handle({ request: { url: `?stream&lock=${key}` }, response } as never);
  }

  close(): void {
    this.server.close();
  }

  get buttons(): Button[] {
    return read(lockView(this.ui, this.key)).buttons;
  }

  /** The text of the dialog, and the button that confirms it. */
  get dialog(): { text: string; confirm: () => void } {
    const { text, buttons } = read(dialogView(this.ui));
    return { text, confirm: () => buttons.at(-1)?.click() };
  }

  private get ui(): object {
    return { state: this.state, connection: { isLive: true }, now: this.state.now, redraw: () => undefined };
  }

  private async post(text: string): Promise<Response> {
    const body = JSON.parse(text) as object;
    this.posted.push(body);
    const request = {
      method: 'POST',
      headers: { 'sec-fetch-site': 'same-origin', 'content-type': 'application/json' },
    };
    let [status, reply] = [0, ''];
    const response = {
      req: request,
      writeHead: (code: number) => (status = code),
      end: (all: string) => (reply = all),
    };
    await this.server.handle({ request, response, body } as never);
    return { ok: status === 200, status, json: async () => JSON.parse(reply) as unknown } as Response;
  }
}

/** The text and the visible buttons of a lit-html template. */
function read(template: unknown): { text: string; buttons: Button[] } {
  const handlers: (() => void)[] = [];
  const markupOf = (value: unknown): string => {
    if (typeof value === 'function') return String(handlers.push(value as () => void) - 1);
    if (Array.isArray(value)) return value.map(markupOf).join(' ');
    if (['string', 'number', 'boolean'].includes(typeof value)) return String(value).replaceAll(/[<>]/g, '');
    const { strings, values = [] } = (value ?? {}) as { strings?: string[]; values?: unknown[] };
    // A directive, such as `keyed`, has its content last.
    if (!strings) return values.length > 0 ? markupOf(values.at(-1)) : '';
    return strings.map((part, index) => part + markupOf(values[index])).join('');
  };
  const textOf = (markup: string): string =>
    markup
      .replaceAll(/<[^>]*>/g, ' ')
      .replaceAll(/\s+/g, ' ')
      .trim();
  const markup = markupOf(template);
  const buttons = markup.split(/<\/?tr\b[^>]*>/).flatMap((row) =>
    [...row.matchAll(/<button([^>]*)@click=(\d+)[^>]*>([^<]*)/g)]
      .filter(([, attributes]) => !attributes?.includes('?hidden=true'))
      .map(([, , handler, label = '']) => ({
        label: textOf(label),
        row: textOf(row),
        click: handlers[Number(handler)] as () => void,
      })),
  );
  return { text: textOf(markup), buttons };
}
