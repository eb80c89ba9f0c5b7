// An app that takes no lock. The matrix compiles this folder too, so it imports nothing from the other tests.
import {
  Controller,
  Get,
  Module,
  Scope,
  type DynamicModule,
  type LoggerService,
  type NestInterceptor,
  type Provider,
} from '@nestjs/common';
import { APP_INTERCEPTOR, NestFactory } from '@nestjs/core';
import { GraphQLModule } from '@nestjs/graphql';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Cron, Interval, ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
import { tap } from 'rxjs';
import { DataSource, type DataSourceOptions } from 'typeorm';
import { Note, Notes, SqlLog } from './database.js';
import { Fields, OPERATIONS, PlainDriver } from './graphql.js';
import { Extras, Others, Results, RESULTS } from './routes.js';

export interface Setup {
  readonly platform: 'express' | 'fastify';
  readonly database: DataSourceOptions;
  /** The lock module, or nothing. */
  readonly imports: DynamicModule[];
  readonly hasGlobalInterceptor: boolean;
}

interface Answer {
  readonly status: number;
  readonly headers: Record<string, string>;
  readonly body: string;
}

/** Everything that the app and its clients can observe. */
export interface Visit {
  readonly answers: Record<string, Answer>;
  /** The answer of an `@Sse()` route that returns no Observable. */
  readonly plainEvent: Answer;
  readonly sql: string[];
  /** The calls of lifecycle hooks and of the global interceptor, in order. */
  readonly calls: string[];
  /** The warnings and errors in the log. */
  readonly logged: string[];
}

const HOOKS = [
  'onModuleInit',
  'onApplicationBootstrap',
  'onModuleDestroy',
  'beforeApplicationShutdown',
  'onApplicationShutdown',
];

@Controller({ path: 'jobs', scope: Scope.REQUEST })
class JobsController {
  constructor(private readonly registry: SchedulerRegistry) {}

  @Get('run')
  async run(): Promise<string[]> {
    await this.registry.getCronJob('yearly').fireOnTick();
    return this.registry.getIntervals();
  }
}

class Jobs {
  @Cron('0 0 29 2 *', { name: 'yearly' })
  yearly(): void {}

  @Interval('hourly', 3_600_000)
  hourly(): void {}
}

@Module({})
class Shared {}
@Module({})
class Inner {}
@Module({})
class Feature {}
@Module({})
class App {}

/** Starts the app, sends it every request, and closes it. */
export async function visit(setup: Setup): Promise<Visit> {
  const [calls, logged]: [string[], string[]] = [[], []];
  const record = (message: unknown): void => void logged.push(String(message));
  const logger: LoggerService = { log: () => undefined, warn: record, error: record };
  const sql = new SqlLog();
  const source = new DataSource({ ...setup.database, entities: [Note], logger: sql });
  await source.initialize();
  await source.synchronize(true);
  sql.statements.length = 0;
  const adapter = setup.platform === 'fastify' ? new FastifyAdapter() : new ExpressAdapter();
  const app = await NestFactory.create(appModule(setup, source, calls), adapter, { logger, abortOnError: false });
  try {
    await app.enableShutdownHooks().listen(0, '127.0.0.1');
    const url = await app.getUrl();
    const answers: Record<string, Answer> = {};
    for (const path of paths()) answers[path] = await ask(`${url}/${path}`);
    for (const body of ['{"id":1}', '{broken']) answers[body] = await ask(`${url}/echo`, body);
    for (const query of OPERATIONS) answers[query] = await ask(`${url}/graphql`, JSON.stringify({ query }));
    const seen = { answers, sql: sql.statements, calls, logged };
    const [callsBefore, loggedBefore] = [calls.length, logged.length];
    const plainEvent = await ask(`${url}/plain-event`);
    [calls.length, logged.length] = [callsBefore, loggedBefore];
    return { ...seen, plainEvent };
  } finally {
    await app.close();
    await source.destroy();
  }
}

function appModule({ imports, hasGlobalInterceptor }: Setup, source: DataSource, calls: string[]): DynamicModule {
  const hooks = (name: string): Provider => ({
    provide: name,
    useValue: Object.fromEntries(HOOKS.map((hook) => [hook, () => calls.push(`${name}.${hook}`)])),
  });
  const interceptor: NestInterceptor = {
    intercept(context, next) {
      const { name } = context.getHandler();
      calls.push(`before ${name}`);
      return next
        .handle()
        .pipe(tap({ next: () => calls.push(`after ${name}`), error: () => calls.push(`failed ${name}`) }));
    },
  };
  return {
    module: App,
    imports: [
      { module: Shared, global: true, providers: [hooks('shared')] },
      ...imports,
      { module: Feature, imports: [{ module: Inner, providers: [hooks('inner')] }], providers: [hooks('feature')] },
      ScheduleModule.forRoot(),
      GraphQLModule.forRoot({ driver: PlainDriver, autoSchemaFile: true }),
    ],
    controllers: [Results, Others, Extras, Notes, JobsController],
    providers: [
      Fields,
      Jobs,
      hooks('app'),
      { provide: DataSource, useValue: source },
      ...(hasGlobalInterceptor ? [{ provide: APP_INTERCEPTOR, useValue: interceptor }] : []),
    ],
  };
}

function paths(): string[] {
  const routesOf = ({ prototype }: { prototype: object }): string[] => Object.getOwnPropertyNames(prototype).slice(1);
  return [
    ...routesOf(Results).flatMap((route) => Object.keys(RESULTS).map((kind) => `results/${route}?kind=${kind}`)),
    ...routesOf(Others).map((route) => `others/${route}`),
    ...routesOf(Notes).map((route) => `notes/${route}`),
    'jobs/run',
    'missing',
  ];
}

async function ask(url: string, body?: string): Promise<Answer> {
  const post = body === undefined ? {} : { method: 'POST', body, headers: { 'content-type': 'application/json' } };
  const response = await fetch(url, { ...post, redirect: 'manual', signal: AbortSignal.timeout(20_000) });
  const { date: _, ...headers } = Object.fromEntries(response.headers);
  return { status: response.status, headers, body: await response.text() };
}
