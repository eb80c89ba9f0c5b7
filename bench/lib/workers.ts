import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { UnavailableError } from '../competitors/unavailable.ts';
import { startChild, type Job } from './start-child.ts';

/** What a worker process says and hears. */
export interface WorkerSide {
  send: (name: string, value?: unknown) => void;
  told: (name: string) => Promise<unknown>;
}

/** Processes that do the same at the same time. */
export class Workers {
  #children;
  #failed: Promise<never>;

  constructor(count: number, job: Job) {
    this.#children = Array.from({ length: count }, () => startChild({ ...job, role: 'worker' }));
    this.#failed = new Promise((_, reject) => {
      for (const child of this.#children) {
        child.on('message', ({ error, unavailable }: { error?: Error; unavailable?: string }) => {
          if (error) reject(error);
          if (unavailable !== undefined) reject(new UnavailableError(unavailable));
        });
        child.once('exit', () => reject(new Error('A process ended too early')));
      }
    });
    this.#failed.catch(() => {}); // they may also end when nobody asks any more
  }

  send(name: string, value?: unknown) {
    for (const child of this.#children) child.send({ name, value });
  }

  /** Waits until each of them has said it. */
  async all(name: string): Promise<unknown[]> {
    const said = this.#children.map(async (child) => {
      for (;;) {
        const [message] = await once(child, 'message');
        if (message.name === name) return message.value;
      }
    });
    return Promise.race([Promise.all(said), this.#failed]);
  }

  async during(ms: number) {
    await Promise.race([delay(ms), this.#failed]);
  }

  stop() {
    for (const child of this.#children) child.kill('SIGKILL');
  }
}

export function workerSide(): WorkerSide {
  return {
    send: (name, value) => process.send?.({ name, value }),
    async told(name) {
      for (;;) {
        const [message] = await once(process, 'message');
        if (message.name === name) return message.value;
      }
    },
  };
}
