import { readdirSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { extname, join } from 'node:path';
import { Controller, Get, NotFoundException, Param, Res, Sse, type MessageEvent } from '@nestjs/common';
import { ApiExcludeController } from '@nestjs/swagger';
import type { FastifyReply } from 'fastify';
import type { Observable } from 'rxjs';
import { LiveSale } from './live-sale.js';

const root = join(import.meta.dirname, '../../public');
const files = new Set(readdirSync(root));
const types: Record<string, string> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.svg': 'image/svg+xml',
};

/** The page may load nothing from other origins, run no inline script, and appear in no frame. */
const headers = {
  'Content-Security-Policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; " +
    "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'",
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'no-referrer',
};

@ApiExcludeController()
@Controller()
export class PageController {
  constructor(private readonly live: LiveSale) {}

  @Get()
  index(@Res({ passthrough: true }) reply: FastifyReply): Promise<Buffer> {
    return this.file('index.html', reply);
  }

  @Sse('page/live')
  follow(): Observable<MessageEvent> {
    return this.live.events;
  }

  @Get('page/:name')
  async file(@Param('name') name: string, @Res({ passthrough: true }) reply: FastifyReply): Promise<Buffer> {
    if (!files.has(name)) throw new NotFoundException();
    void reply.headers(headers).type(types[extname(name)] ?? '');
    return readFile(join(root, name));
  }
}
