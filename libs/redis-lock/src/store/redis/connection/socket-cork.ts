import type { RedisSocket } from './redis-socket.js';

/** How many commands of one turn of the event loop are sent together. */
const MAX_BUFFERED = 16;

/**
 * Corks the socket, so that the commands of one turn of the event loop share a few packets, unless the server is idle.
 * A packet for each command costs both sides more than the command does.
 */
export class SocketCork {
  private corked: RedisSocket | undefined;
  private buffered = 0;

  /** Call this before writing a command. `isBusy`: other commands are in flight. */
  beforeWrite(stream: RedisSocket | undefined, isBusy: boolean): void {
    if (!stream) return;
    if (this.corked === stream) {
      if (++this.buffered < MAX_BUFFERED) return;
      this.buffered = 0;
      stream.uncork();
      stream.cork();
      return;
    }
    if (!isBusy) return;
    this.corked = stream;
    this.buffered = 0;
    stream.cork();
    process.nextTick(this.flush);
  }

  /** Sends the buffered commands. Call this on each reply too: under a test's fake timers, the next tick may never come. */
  readonly flush = (): void => {
    const { corked } = this;
    this.corked = undefined;
    corked?.uncork();
  };
}
