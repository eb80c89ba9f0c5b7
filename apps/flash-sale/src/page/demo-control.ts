import { Injectable, ServiceUnavailableException } from '@nestjs/common';
import { AppConfig } from '../config/app-config.js';
import type { ActionDto } from './action.dto.js';
import type { DemoState, Reply } from './reports.js';

const NO_DEMO = 'The demo is not running. Start it with npm run demo -- --open';
/** The page's reports wait for the demo's state. */
const STATE_TIMEOUT_MS = 1_000;

/** Talks to the demo that started this node, if there is one. */
@Injectable()
export class DemoControl {
  constructor(private readonly config: AppConfig) {}

  /** @throws ServiceUnavailableException without a demo. */
  send(action: ActionDto): Promise<Reply> {
    return this.ask({ method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(action) });
  }

  /** Undefined without a demo. */
  readState(): Promise<DemoState | undefined> {
    return this.ask({ signal: AbortSignal.timeout(STATE_TIMEOUT_MS) }).catch(() => undefined);
  }

  private async ask(request: RequestInit): Promise<Reply> {
    const { DEMO_CONTROL_URL } = this.config;
    if (!DEMO_CONTROL_URL) throw new ServiceUnavailableException(NO_DEMO);
    try {
      return (await (await fetch(DEMO_CONTROL_URL, request)).json()) as Reply;
    } catch (cause) {
      throw new ServiceUnavailableException(NO_DEMO, { cause });
    }
  }
}
