import { once } from 'node:events';
import { createServer, request, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';

export interface RewritingProxyOptions {
  /** The address of the app, such as `http://127.0.0.1:3000`. */
  target: string;
  /** The prefix of the paths that it forwards. All others get a 404. @default '/' */
  from?: string;
  /** What the app gets in place of `from`. @default '/' */
  to?: string;
}

/** An HTTP proxy that serves an app under another path, without buffering. */
export class RewritingProxy {
  private readonly server = createServer((incoming, clientResponse) => this.forward(incoming, clientResponse));

  private constructor(private readonly options: RewritingProxyOptions) {}

  static async start(options: RewritingProxyOptions): Promise<RewritingProxy> {
    const proxy = new RewritingProxy(options);
    await once(proxy.server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  /** Where it listens, without a slash at the end. */
  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  /** Aborts the requests in flight. */
  async close(): Promise<void> {
    const closed = once(this.server, 'close');
    this.server.close();
    this.server.closeAllConnections();
    await closed;
  }

  private forward(incoming: IncomingMessage, clientResponse: ServerResponse): void {
    const { target, from = '/', to = '/' } = this.options;
    const { url = '/', method } = incoming;
    if (!url.startsWith(from)) {
      clientResponse.writeHead(404).end(`The proxy has nothing but ${from}`);
      return;
    }
    const path = to + url.slice(from.length);
    // An agent would keep connections for later, and the spec would leave them open.
    const outgoing = request(new URL(target), { path, method, headers: this.headers(incoming), agent: false });
    outgoing.on('response', (response) => {
      clientResponse.writeHead(response.statusCode ?? 502, endToEnd(response.headers));
      // An event stream may be silent for a while, and the browser is waiting for its headers.
      clientResponse.flushHeaders();
      pipeline(response, clientResponse, () => {});
    });
    outgoing.on('error', () =>
      clientResponse.headersSent ? clientResponse.destroy() : clientResponse.writeHead(502).end(),
    );
    clientResponse.on('close', () => outgoing.destroy());
    incoming.pipe(outgoing);
  }

  private headers({ headers, socket }: IncomingMessage): IncomingHttpHeaders {
    const before = headers['x-forwarded-for'];
    return {
      ...endToEnd(headers),
      host: new URL(this.options.target).host,
      'x-forwarded-host': headers.host,
      'x-forwarded-proto': 'http',
      'x-forwarded-for': [before, socket.remoteAddress].filter(Boolean).join(', '),
    };
  }
}

/** Drops the hop-by-hop headers. */
function endToEnd({ connection, 'keep-alive': _, ...headers }: IncomingHttpHeaders): IncomingHttpHeaders {
  return headers;
}
