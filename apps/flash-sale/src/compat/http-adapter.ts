import { maxHeaderSize } from 'node:http';
import { promisify } from 'node:util';
import { brotliDecompress, gunzip, inflate } from 'node:zlib';
import { BadRequestException } from '@nestjs/common';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import type { FastifyRequest } from 'fastify';

const EXPRESS_ROUTES = /^\/(voucher-order|orders|stock)\//;
/** Internal content types that select the parsers below, for these routes only. */
const LENIENT_JSON = 'application/x.lenient-json';
const IGNORED = 'application/x.ignored';

const decompressors = new Map([
  ['gzip', promisify(gunzip)],
  ['deflate', promisify(inflate)],
  ['br', promisify(brotliDecompress)],
]);

/** Fastify, set up to accept the requests that the first release accepted with Express. */
export function createHttpAdapter(): FastifyAdapter {
  const adapter = new FastifyAdapter({
    routerOptions: { ignoreTrailingSlash: true, caseSensitive: false, maxParamLength: maxHeaderSize },
  });
  const fastify = adapter.getInstance();
  const parser = fastify.getDefaultJsonParser('remove', 'remove');
  const parseJson = promisify<FastifyRequest, string, unknown>(
    (request, text, done) => void parser(request, text, done),
  );

  fastify.addHook('onRequest', (request, _reply, done) => {
    const { 'content-type': type, 'content-length': length = '0', 'transfer-encoding': chunked } = request.headers;
    const isParsed = type !== undefined || length !== '0' || chunked !== undefined;
    if (isParsed && EXPRESS_ROUTES.test(request.routeOptions.url ?? '')) {
      // Forms are ignored too: their values are strings, which none of these routes takes.
      request.headers = { 'content-type': /^application\/json\s*(;|$)/i.test(type ?? '') ? LENIENT_JSON : IGNORED };
    }
    done();
  });
  fastify.addContentTypeParser(IGNORED, (_request, _body, done) => done(null));
  fastify.addContentTypeParser(LENIENT_JSON, { parseAs: 'buffer' }, async (request: FastifyRequest, body: Buffer) => {
    try {
      const text = await decodeBody(request, body);
      return text === '' ? undefined : await parseJson(request, text);
    } catch {
      throw new BadRequestException('The body is not valid JSON, or is too large');
    }
  });
  return adapter;
}

async function decodeBody({ raw: { headers }, routeOptions }: FastifyRequest, body: Buffer): Promise<string> {
  const decompress = decompressors.get(headers['content-encoding']?.toLowerCase() ?? '');
  const bytes = decompress ? await decompress(body, { maxOutputLength: routeOptions.bodyLimit }) : body;
  if (!/charset="?utf-16/i.test(headers['content-type'] ?? '')) return bytes.toString();
  // JSON starts with a byte order mark or an ASCII character.
  return new TextDecoder(bytes[0] === 0xfe || bytes[0] === 0 ? 'utf-16be' : 'utf-16le').decode(bytes);
}
