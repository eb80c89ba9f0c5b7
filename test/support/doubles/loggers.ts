import { Writable } from 'node:stream';
import { format } from 'node:util';
import { jest } from '@jest/globals';
import { ConsoleLogger } from '@nestjs/common';
import { pino } from 'pino';
import winston from 'winston';

/** Each returns the text that it logs for a value. pino and winston copy the fields of a value that is "merged". */
export const LOGGERS: Record<string, (value: unknown) => string> = {
  Nest: (value) => withNest(value, false),
  'Nest as JSON': (value) => withNest(value, true),
  'console.log': (value) => format(value),
  'JSON.stringify': (value) => JSON.stringify(value),
  pino: (value) => written((stream) => pino({}, stream).info({ value })),
  'pino, merged': (value) => written((stream) => pino({}, stream).info(value)),
  winston: (value) => withWinston({ value }),
  'winston, merged': withWinston,
};

function withNest(value: unknown, json: boolean): string {
  return written((stream) => {
    const write = jest.spyOn(process.stdout, 'write').mockImplementation((text) => stream.write(text));
    try {
      new ConsoleLogger({ json, colors: !json }).log(value);
    } finally {
      write.mockRestore();
    }
  });
}

function withWinston(meta: unknown): string {
  // Without a limit, a failing test would walk the engine for minutes.
  let left = 10_000;
  const json = winston.format.json({ replacer: (_, value: unknown) => (left-- > 0 ? value : undefined) });
  return written((stream) => {
    winston.createLogger({ format: json, transports: new winston.transports.Stream({ stream }) }).info('Logged', meta);
  });
}

function written(log: (stream: Writable) => void): string {
  let text = '';
  const write = (chunk: Buffer, _: string, done: () => void): void => {
    text += String(chunk);
    done();
  };
  log(new Writable({ write }));
  if (text === '') throw new Error('Nothing was logged');
  return text;
}
