import type {
  AcquireTelemetry,
  ClientTelemetry,
  HoldTelemetry,
  LockTelemetry,
  ObservedClient,
} from 'nestjs-redis-lock';

/** Records each telemetry call as one line of text. */
export class RecordedTelemetry implements LockTelemetry {
  readonly heard: string[] = [];
  /** What each waiter learned about the holder ahead of it. */
  readonly behind: Promise<string | undefined>[] = [];
  client!: ObservedClient;
  private holds = 0;

  observe(client: ObservedClient): ClientTelemetry {
    this.client = client;
    const hear = (text: string): unknown => this.heard.push(text);
    return {
      expected: ({ template, mode, isTask }) => hear(`expects ${template} (${mode}${isTask ? ', a task' : ''})`),
      acquiring: ({ key, template, mode }): AcquireTelemetry => ({
        waiting: () => hear(`${key} waits`),
        acquired: ({ path, behind }) => {
          hear(`${key} acquired ${path}, as ${template} (${mode})`);
          if (behind) this.behind.push(behind);
          return this.hold(key);
        },
        refused: ({ error, isExpected, behind }) => {
          hear(`${key} refused ${error.code}${isExpected ? ', as expected' : ''}`);
          if (behind) this.behind.push(behind);
        },
        dropped: () => hear(`${key} dropped`),
      }),
      renewed: ({ key }, error) => hear(`${key} ${error === undefined ? 'renewed' : 'not renewed'}`),
      taskDue: ({ template, outcome, code }) => hear(`${template} ${outcome}${code === undefined ? '' : ` ${code}`}`),
      closed: () => hear('closed'),
    };
  }

  private hold(key: string): HoldTelemetry {
    const trace = `trace ${++this.holds}`;
    return {
      trace,
      run: (work) => {
        this.heard.push(`${key} runs`);
        return work();
      },
      renewalFailed: () => this.heard.push(`${key} renewal failed`),
      ended: ({ outcome, loss }) => this.heard.push(`${key} ${outcome}${loss ? ` ${loss.reason}` : ''}`),
    };
  }
}
