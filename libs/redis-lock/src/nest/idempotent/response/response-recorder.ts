import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import type { Readable } from 'node:stream';
import { time } from '../../../shared/time.js';
import { onResponseEnd, hasBody } from '../../http/http-response.js';
import { deferHead, headersIn } from './response-head.js';
import { hookWrites, type WriteMethod } from './response-writes.js';

/** A whole response, as it was written. */
export interface WrittenResponse {
  readonly status: number;
  readonly headers: OutgoingHttpHeaders;
  readonly bytes: Buffer;
}

/** A response, or the reason why none was recorded. A `late` response may still be sent. */
export type Recording = WrittenResponse | 'tooLarge' | 'unfinished' | 'late';

/** How long to wait, in ms, for something that may never come, such as the response to a client that has left. */
export const GRACE_MS = 2_000;

/**
 * Records what is written to a response, and holds back the last write until `stop`. That way, the response is stored
 * before the client has received all of it.
 */
export class ResponseRecorder {
  /** Whether the handler has returned. If it responds and then keeps working, its response isn't held back. */
  isHandled = false;
  /** Whether something other than the handler began the response. */
  isForeign: boolean;
  private readonly chunks: Buffer[] = [];
  private readonly unhook: () => void;
  private size = 0;
  private head: Omit<WrittenResponse, 'bytes'> | undefined;
  private source: Readable | undefined;
  private recording: Recording | undefined;
  private onRecorded: ((recording: Recording) => void) | undefined;
  private heldWrites: (() => unknown)[] | undefined;

  constructor(
    private readonly response: ServerResponse,
    private readonly maxBytes: number,
    private readonly isInHandler: () => boolean,
  ) {
    this.unhook = hookWrites(response, (method, args, proceed) => this.onWrite(method, args, proceed));
    response.once('pipe', this.onPipe);
    this.isForeign = response.headersSent;
    if (response.headersSent) this.head = { status: response.statusCode, headers: {} };
    if (response.writableEnded) this.finish('unfinished');
  }

  /** The status that was sent, once the response has begun. */
  get sentStatus(): number | undefined {
    return this.head?.status;
  }

  /** Waits for the response, for `limitMs` at most. */
  async waitForRecording(limitMs?: number): Promise<Recording> {
    if (this.recording) return this.recording;
    let timer: NodeJS.Timeout | undefined;
    const startGracePeriod = (): void => void (timer ??= time.setTimeout(() => this.finish('unfinished'), GRACE_MS));
    const stopWaiting = onResponseEnd(this.response, startGracePeriod);
    // A mock may never end.
    if (this.response.socket === undefined) startGracePeriod();
    const limit = limitMs === undefined ? undefined : time.setTimeout(() => this.finish('late'), limitMs);
    const recording = await new Promise<Recording>((resolve) => (this.onRecorded = resolve));
    stopWaiting();
    time.clearTimeout(timer);
    time.clearTimeout(limit);
    return recording;
  }

  /** Stops recording, and sends what was held back. */
  stop(): void {
    this.unhook();
    this.response.off('pipe', this.onPipe);
    if (!this.heldWrites) return;
    Reflect.deleteProperty(this.response, 'writableEnded');
    for (const proceed of this.heldWrites.splice(0)) proceed();
  }

  private readonly onPipe = (source: Readable): void => {
    this.source = source;
  };

  private onWrite(method: WriteMethod, args: unknown[], proceed: () => unknown): unknown {
    const { response } = this;
    if (!this.head) this.isForeign = !this.isInHandler();
    if (method === 'writeHead') {
      const head = { status: Number(args[0]), headers: { ...response.getHeaders(), ...headersIn(args) } };
      const result = proceed();
      this.head ??= head;
      return result;
    }
    if (!this.recording) this.record(method === 'end', args);
    if (!this.heldWrites) return proceed();
    if (!response.writableEnded) this.heldWrites.push(proceed);
    if (method === 'write') return true;
    // Frameworks check this before they send a second response.
    return Object.defineProperty(response, 'writableEnded', { value: true, configurable: true });
  }

  private record(isEnd: boolean, [chunk, encoding]: unknown[]): void {
    const { response } = this;
    const { status, headers } = (this.head ??= { status: response.statusCode, headers: response.getHeaders() });
    if (typeof chunk === 'string' || ArrayBuffer.isView(chunk)) {
      const charset = typeof encoding === 'string' ? (encoding as BufferEncoding) : undefined;
      this.size += Buffer.byteLength(chunk as string, charset);
      if (this.size <= this.maxBytes) this.chunks.push(Buffer.from(chunk as string, charset));
    }
    const missing = Number(headers['content-length']) - this.size;
    const isLast = isEnd || missing === 0;
    if (!isLast && this.size <= this.maxBytes) return;
    if (isLast) {
      this.heldWrites = response.headersSent ? [] : [deferHead(response)];
      if (!this.isHandled) time.setImmediate(() => this.isHandled || this.stop());
    }
    if (this.size > this.maxBytes) this.finish('tooLarge');
    else if ((missing > 0 && hasBody(response)) || this.source?.errored) this.finish('unfinished');
    else
      this.finish({
        status,
        headers,
        bytes: this.chunks.length === 1 ? (this.chunks[0] as Buffer) : Buffer.concat(this.chunks),
      });
  }

  /** Ends the wait for the response. */
  finish(recording: Recording): void {
    this.recording ??= recording;
    this.onRecorded?.(this.recording);
  }
}
