import { join } from 'node:path';
import { Child } from '../../../testkit/child.ts';
import { clockOffsetEnv, forgetSharedClock } from '../../../testkit/servers/clock-offset.ts';
import type { Checkout } from './checkout.js';

export interface SaleResponse {
  readonly status: number;
  readonly body: Record<string, unknown>;
}

/** The built example app of a checkout, in a process of its own. */
export class SaleNode extends Child {
  private url = '';

  /** @param clockOffset shifts its wall clock, such as `+30s`. */
  constructor(
    checkout: Checkout,
    env: { REDIS_URL: string; DATABASE_URL: string; NODE_OPTIONS?: string },
    clockOffset?: string,
  ) {
    super(process.execPath, [join(checkout.workspace('flash-sale'), 'dist/main.js')], {
      env: { ...env, ...(clockOffset && clockOffsetEnv(clockOffset)), TZ: 'UTC', PORT: '0', NO_COLOR: '1' },
    });
  }

  async listening(): Promise<this> {
    const [, port] = await this.printed(/Listening on \S+:(\d+)\s/, 120_000);
    forgetSharedClock(this.pid);
    this.url = `http://127.0.0.1:${port}`;
    return this;
  }

  async send(method: string, path: string, body?: object, headers: Record<string, string> = {}): Promise<SaleResponse> {
    const json = body && { body: JSON.stringify(body), headers: { ...headers, 'content-type': 'application/json' } };
    const response = await fetch(this.url + path, { method, headers, ...json });
    return { status: response.status, body: JSON.parse((await response.text()) || '{}') as SaleResponse['body'] };
  }

  buy(user: number, voucher: number, route = ''): Promise<SaleResponse> {
    return this.send('POST', `/voucher-order/seckill/${voucher}${route}`, undefined, { 'x-user-id': String(user) });
  }
}
