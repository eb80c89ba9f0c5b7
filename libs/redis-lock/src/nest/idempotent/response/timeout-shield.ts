import { EventEmitter } from 'node:events';
import { validateHeaderName, validateHeaderValue, type OutgoingHttpHeaders, type ServerResponse } from 'node:http';
import { time } from '../../../shared/time.js';
import { isBody, type HttpResponse } from '../../http/http-response.js';
import { hookCalls } from './response-writes.js';
import { watchStatus } from './watch-status.js';

const HEAD_METHODS = ['setHeader', 'setHeaders', 'appendHeader', 'removeHeader', 'writeHead'] as const;

/**
 * Lets a handler finish after something else has responded, usually a timeout. Node throws when a header is set that
 * late, so finished work would count as failed, and a retry would repeat it.
 *
 * If the handler pipes a stream, the shield doesn't close its source. As in plain Nest, a callback that responds after
 * the handler has ended can crash the process, and so can a timeout in the middle of a raw stream on Fastify.
 */
export class TimeoutShield {
  /** Whether the handler tried to send its own body too late. */
  hasLostBody = false;
  /** Who called `end` first. Middleware such as a session store delays the real end. */
  endedBy: 'handler' | 'other' | undefined;
  /** Whether a timeout has destroyed the response after it had begun. */
  isDestroyed = false;
  /** The handler's own error status, which the timeout's status may have replaced. */
  errorStatus: number | undefined;
  /** Whether `errorStatus` may be the timeout's, because the timeout fired in the handler's async context. */
  isStatusUnsure = false;
  /** The headers that the handler set too late. A retry gets them. */
  readonly lateHeaders: OutgoingHttpHeaders = {};
  /** Call this once `errorStatus` has been read, or the response keeps the whole exchange in memory. */
  readonly unwatchStatus: () => void;
  private readonly unhooks: (() => void)[];
  /** The listeners for the response's end that have been called, or that the real end will call. */
  private readonly notified = new Set<unknown>();
  /** Copies the listeners for `drain`, which `compression` takes away. Only they wake a `pipeline` from an iterable. */
  private drains: EventEmitter | undefined;

  constructor(
    private readonly response: HttpResponse,
    private readonly raw: ServerResponse,
    private readonly isInHandler: () => boolean,
    private readonly isPreempted: () => boolean,
  ) {
    this.takeEndListeners();
    this.unwatchStatus = watchStatus(raw, (code) => {
      if (isInHandler()) this.errorStatus = code < 400 ? undefined : code;
      if (this.isLate) this.isStatusUnsure = false;
    });
    this.unhooks = [this.watchEvents(), this.watchFramework(), this.watchAbort(), this.shieldHead(), this.shieldBody()];
  }

  /** Call this when the handler has ended. */
  stop(): void {
    for (const unhook of this.unhooks) unhook();
    // These describe the lost body, and would garble what the handler returns.
    if (this.hasLostBody) for (const name of ['content-type', 'content-encoding']) delete this.lateHeaders[name];
  }

  /** Whether the current call is the handler's, and another response has begun. */
  private get isLate(): boolean {
    return this.raw.headersSent && this.isPreempted() && this.isInHandler();
  }

  /** Whether another response has ended. Any caller counts, because a callback may have lost its async context. */
  private get isOver(): boolean {
    return this.raw.headersSent && this.raw.writableEnded && this.isPreempted();
  }

  /** Adds no listeners, because each retry by an interceptor has its own shield, and Node warns of too many. */
  private watchEvents(): () => void {
    return hookCalls(this.raw, ['emit', 'on', 'off', 'removeListener'], (method, [event, listener], proceed) => {
      if (method !== 'emit' && event === 'drain')
        (this.drains ??= new EventEmitter().setMaxListeners(0))[method](event, listener as () => void);
      if (method !== 'emit') return proceed();
      if (event === 'finish') this.takeEndListeners();
      // Middleware may have undone the hook on `end`, as express-winston does.
      if (event === 'finish' && this.isOver) this.unhooks.push(this.shieldBody());
      if (event === 'pipe') this.hasLostBody ||= this.isLate;
      return proceed();
    });
  }

  /** Fastify's late bodies and headers never reach Node, and neither do Express's late files. */
  private watchFramework(): () => void {
    return hookCalls(this.response, ['send', 'sendFile', 'header'], (method, [first, value], proceed) => {
      if (method !== 'header') this.hasLostBody ||= isBody(first) && this.isLate;
      else if ('raw' in this.response && this.isLate) this.keepHeader(first, value);
      return proceed();
    });
  }

  /** Nest 12.7 destroys a response that has begun, where older versions end it. */
  private watchAbort(): () => void {
    return hookCalls(this.raw, ['destroy'], (_method, _args, proceed) => {
      if (this.raw.headersSent && !this.raw.writableEnded && this.isPreempted() && !this.isInHandler()) this.feignEnd();
      return proceed();
    });
  }

  /**
   * Keeps the handler from waiting forever, or failing with a premature close. Calling `end` wouldn't do, because a
   * destroyed response never finishes.
   */
  private feignEnd(): void {
    this.isDestroyed = true;
    const ended = { value: true, configurable: true };
    Object.defineProperties(this.raw, { writableEnded: ended, writableFinished: ended });
    // Node still emits `close`.
    for (const listener of this.raw.listeners('close')) this.notified.add(listener);
    this.discard('end', []);
  }

  private shieldHead(): () => void {
    return hookCalls(this.raw, [...HEAD_METHODS], (method, [first, value], proceed) => {
      if (!this.isLate) return this.isOver ? this.raw : proceed();
      if (method === 'setHeader') this.keepHeader(first, value);
      if (method === 'removeHeader') delete this.lateHeaders[String(first).toLowerCase()];
      if (method === 'writeHead') {
        this.response.status(Number(first));
        this.hasLostBody = true;
      }
      return this.raw;
    });
  }

  private shieldBody(): () => void {
    return hookCalls(this.raw, ['write', 'end'], (method, args, proceed) => {
      if (this.isOver || (this.endedBy === 'other' && this.isLate)) return this.discard(method, args);
      if (method === 'end') {
        this.endedBy ??= this.isInHandler() ? 'handler' : 'other';
        this.takeEndListeners();
      }
      return proceed();
    });
  }

  private keepHeader(name: unknown, value: unknown): void {
    try {
      validateHeaderName(String(name));
      validateHeaderValue(String(name), value as string);
      this.lateHeaders[String(name).toLowerCase()] = Array.isArray(value) ? value : String(value);
    } catch {
      // It would make every replay fail.
    }
  }

  /** Reports a write as successful, because the handler may be waiting for it. */
  private discard(method: 'write' | 'end', args: readonly unknown[]): unknown {
    const { raw } = this;
    this.hasLostBody ||= isBody(args[0]);
    // A piped stream may outlive the handler, and its next write must not crash the process.
    if (raw.listenerCount('error', ignore) === 0) raw.on('error', ignore);
    time.setImmediate(() => {
      // Until the real end, the real events are still to come.
      const isDone = method === 'end' && raw.writableEnded;
      const waiting = isDone ? [...this.takeEndListeners(), ...(this.drains?.rawListeners('drain') ?? [])] : [];
      for (const each of [args.at(-1), ...waiting]) if (typeof each === 'function') each.call(raw);
    });
    return method === 'write' || raw;
  }

  /** Returns the listeners for the response's end that are new since the last call. */
  private takeEndListeners(): unknown[] {
    const all = [...this.raw.listeners('finish'), ...this.raw.listeners('close')];
    return all.filter((each) => !this.notified.has(each) && this.notified.add(each));
  }
}

function ignore(): void {}
