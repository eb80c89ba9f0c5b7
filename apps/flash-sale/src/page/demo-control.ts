import { Injectable, ServiceUnavailableException } from '@nestjs/common';
import { AppConfig } from '../config/app-config.js';
import type { ActionDto } from './action.dto.js';

const NO_DEMO = 'The demo is not running. Start it with npm run demo -- --open';
/** The page's reports wait for the news. */
const NEWS_TIMEOUT_MS = 1_000;

/** Talks to the demo that started this node, if there is one. */
@Injectable()
export class DemoControl {
  constructor(private readonly config: AppConfig) {}

  /** @throws ServiceUnavailableException without a demo. */
  async send(action: ActionDto, signal?: AbortSignal): Promise<{ message: string }> {
    const { DEMO_CONTROL_URL } = this.config;
    if (!DEMO_CONTROL_URL) throw new ServiceUnavailableException(NO_DEMO);
    const headers = { 'content-type': 'application/json' };
    try {
      const response = await fetch(DEMO_CONTROL_URL, { method: 'POST', headers, body: JSON.stringify(action), signal });
      return (await response.json()) as { message: string };
    } catch (cause) {
      throw new ServiceUnavailableException(NO_DEMO, { cause });
    }
  }

  /** What only the demo knows, such as how its last burst ended. Undefined without a demo. */
  readNews(): Promise<string | undefined> {
    return this.send({ wish: 'news' }, AbortSignal.timeout(NEWS_TIMEOUT_MS)).then(
      ({ message }) => message,
      () => undefined,
    );
  }
}
