import { createHash, type Hash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { finished } from 'node:stream/promises';
import { withTimeout } from '../../../shared/timeout.js';
import { GRACE_MS } from '../response/response-recorder.js';

/**
 * Hashes a body that no parser has read yet, while the handler or an interceptor reads it. A multipart boundary is left
 * out, because clients choose a new one for each attempt.
 */
export class UnreadBody {
  private readonly hash: Hash = createHash('sha256');
  private readonly boundary: string;
  /** The last bytes, which may be the start of a boundary. */
  private rest = '';
  private bytes = 0;

  constructor(private readonly request: IncomingMessage) {
    const match = /^multipart\/.*;\s*boundary=(?:"([^"]+)"|([^;\s]+))/iu.exec(request.headers['content-type'] ?? '');
    this.boundary = match ? `--${match[1] ?? match[2]}` : '';
    // Wraps `emit`, because a `data` listener would start the stream before its real reader is attached.
    const emit = request.emit.bind(request) as (event: string | symbol, ...args: unknown[]) => boolean;
    request.emit = (event: string | symbol, ...args: unknown[]): boolean => {
      if (event === 'data') this.add(args[0] as Buffer | string);
      return emit(event, ...args);
    };
  }

  /** Drains the body unless it has a live reader, and returns its digest. Undefined if the body is incomplete. */
  async digest(hasStaleReader = false): Promise<string | undefined> {
    const { request } = this;
    if (hasStaleReader || request.listenerCount('data') === 0) request.resume();
    const ended = finished(request).catch(() => undefined);
    await (hasStaleReader ? Promise.race([ended, this.untilStalled(ended)]) : ended);
    // The data has bypassed `emit`.
    if (request.readableDidRead && this.bytes === 0) return undefined;
    const isWhole = request.readableEnded && this.bytes >= Number(request.headers['content-length'] ?? 0);
    if (!isWhole) return undefined;
    return this.bytes === 0 ? '' : this.hash.copy().update(this.rest, 'latin1').digest('base64url');
  }

  /** A stale reader may keep the body paused forever. A slow client doesn't pause it, and a slow reader moves on. */
  private async untilStalled(ended: Promise<void>): Promise<void> {
    const { request } = this;
    if (!request.isPaused()) await new Promise((resolve) => request.once('pause', resolve));
    const { bytes } = this;
    await withTimeout(ended, GRACE_MS, Error).catch(() => undefined);
    if (!request.isPaused() || this.bytes > bytes) await this.untilStalled(ended);
  }

  private add(chunk: Buffer | string): void {
    const bytes = typeof chunk === 'string' ? Buffer.from(chunk, this.request.readableEncoding ?? 'utf8') : chunk;
    this.bytes += bytes.length;
    if (this.boundary === '') return void this.hash.update(bytes);
    const parts = (this.rest + bytes.toString('latin1')).split(this.boundary);
    const last = parts.pop() ?? '';
    this.rest = last.slice(-this.boundary.length);
    this.hash.update([...parts, last.slice(0, -this.boundary.length)].join('--'), 'latin1');
  }
}
