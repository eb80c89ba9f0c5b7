import type { Frame } from '../../../libs/redis-lock/src/dashboard/frames.js';
import { waitFor } from '../../support/time/wait-for.js';

/** Reads the stream of a page, as the page does. */
export class PageStream {
  readonly frames: Frame[] = [];
  /** Whether the server has ended it. */
  hasEnded = false;
  /** Resolves when the stream has ended. */
  readonly ended: Promise<void>;

  private constructor(
    readonly response: Response,
    private readonly abortController: AbortController,
  ) {
    this.ended = this.read();
  }

  static async open(url: string, headers: Record<string, string> = {}): Promise<PageStream> {
    const abortController = new AbortController();
    return new PageStream(await fetch(url, { headers, signal: abortController.signal }), abortController);
  }

  /** Waits until some frame has what the test looks for, and returns it. */
  async until<Found>(what: string, find: (frame: Frame) => Found | undefined | false): Promise<Found> {
    let found: Found | undefined | false;
    const isFound = (): boolean => {
      for (const frame of this.frames) if ((found = find(frame))) return true;
      return false;
    };
    await waitFor(isFound, { what });
    return found as Found;
  }

  close(): void {
    this.abortController.abort();
  }

  private async read(): Promise<void> {
    let rest = '';
    try {
      for await (const chunk of this.response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
        const messages = (rest + chunk).split('\n\n');
        rest = messages.pop() ?? '';
        for (const message of messages) this.frames.push(JSON.parse(message.replace(/^data: /, '')) as Frame);
      }
    } catch (error) {
      if (!this.abortController.signal.aborted) throw error;
    } finally {
      this.hasEnded = true;
    }
  }
}
