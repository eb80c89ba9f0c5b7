import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { PageServer } from '../../dashboard/server/page-server.js';
import { UsageError } from '../errors.js';

/** Nobody outside this machine reaches it. */
const ADDRESS = '127.0.0.1';

/** The names of this machine in a browser, and the port. */
const OWN_HOST = /^(?:127\.0\.0\.1|localhost|\[::1\])(?::(\d+))?$/i;

/** How long requests may go on after the end, in ms. Browsers also keep connections open that they never use. */
const GRACE_MS = 300;

/** Serves the page for locks to the browsers of this machine. */
export class LocalServer {
  private readonly server = createServer((request, response) => void this.onRequest(request, response));

  private constructor(private readonly pages: PageServer) {}

  /**
   * @param port 0: any that is free.
   * @throws UsageError if somebody else has the port.
   */
  static async open(pages: PageServer, port: number): Promise<LocalServer> {
    const local = new LocalServer(pages);
    try {
      await once(local.server.listen(port, ADDRESS), 'listening');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
      throw new UsageError(
        `Port ${port} is already in use`,
        'Choose another port, or use --port 0 to pick a free one.',
      );
    }
    return local;
  }

  get url(): string {
    return `http://${ADDRESS}:${this.port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.pages.close();
    const closed = once(this.server, 'close');
    this.server.close();
    const limit = setTimeout(() => this.server.closeAllConnections(), GRACE_MS);
    await closed;
    clearTimeout(limit);
  }

  private get port(): number {
    return (this.server.address() as AddressInfo).port;
  }

  private async onRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    // Or else a connection would outlive its last answer, and keep the server from closing.
    response.shouldKeepAlive = false;
    if (this.hasLocalHostHeader(request)) return this.pages.handle({ request, response });
    response.writeHead(403, { 'content-type': 'text/plain' }).end(`This dashboard is only available at ${this.url}\n`);
  }

  /**
   * A page of another site can let its own name lead to this machine, and would then count as ours for the browser. The
   * browser still says which name it was.
   */
  private hasLocalHostHeader({ headers }: IncomingMessage): boolean {
    const [name, port = 80] = OWN_HOST.exec(headers.host ?? '') ?? [];
    return name !== undefined && Number(port) === this.port;
  }
}
