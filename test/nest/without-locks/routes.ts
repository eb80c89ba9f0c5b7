// Every kind of handler, response and error. None of them takes a lock.
import {
  BadRequestException,
  Body,
  Catch,
  Controller,
  ForbiddenException,
  Get,
  Header,
  HttpCode,
  HttpException,
  Next,
  ParseIntPipe,
  Post,
  Query,
  Redirect,
  Res,
  Sse,
  StreamableFile,
  UseFilters,
  UseGuards,
  UseInterceptors,
  type ArgumentsHost,
  type ExceptionFilter,
  type MessageEvent,
  type NestInterceptor,
} from '@nestjs/common';
import { Readable } from 'node:stream';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import {
  catchError,
  connectable,
  defer,
  mergeMap,
  EMPTY,
  map,
  NEVER,
  Observable,
  of,
  pipe,
  retry,
  Subject,
  takeLast,
  throwError,
  timeout,
} from 'rxjs';

/** What the responses of Express and Fastify have in common. */
interface Reply {
  status(code: number): Reply;
  header(name: string, value: string): Reply;
  send(body: unknown): unknown;
}

class Declined extends Error {}

@Catch(Declined)
class DeclinedFilter implements ExceptionFilter {
  catch(error: Declined, host: ArgumentsHost): void {
    host.switchToHttp().getResponse<Reply>().status(402).send({ declined: error.message });
  }
}

const fail = (error: unknown): never => {
  throw error;
};

/** Applies an operator to the handler's Observable. */
const Piped = (operator: (source: Observable<unknown>) => Observable<unknown>): MethodDecorator =>
  UseInterceptors({ intercept: (_, next) => operator(next.handle()) } satisfies NestInterceptor);

/** Like the result of `ClientProxy.emit`: it starts at once, and a subscriber that comes a few microtasks late misses it. */
function emitted(): Observable<string> {
  const source = defer(async () => Promise.resolve()).pipe(mergeMap(async () => 'sent'));
  const hot = connectable(source, { connector: () => new Subject(), resetOnDisconnect: false });
  hot.connect();
  return hot;
}

/** What a handler can return or throw. Each is served by every route of {@link Results}. */
export const RESULTS: Record<string, () => unknown> = {
  text: () => 'text',
  object: () => ({ id: 1 }),
  zero: () => 0,
  null: () => null,
  nothing: () => undefined,
  buffer: () => Buffer.from('bytes'),
  file: () => new StreamableFile(Readable.from(['a', 'b']), { type: 'text/csv' }),
  promise: async () => ({ id: 2 }),
  observable: () => of(1, 2, 3),
  empty: () => EMPTY,
  promisedObservable: async () => of('late'),
  emittedPromise: () => of(Promise.resolve('emitted')),
  httpError: () => fail(new ForbiddenException()),
  customHttpError: () => fail(new HttpException({ own: true }, 418)),
  error: () => fail(new Error('secret')),
  errorWithStatus: () => fail(Object.assign(new Error('too large'), { statusCode: 413 })),
  thrownText: () => fail('text'),
  filtered: () => fail(new Declined('card')),
  rejection: async () => fail(new BadRequestException('late')),
  failedObservable: () => throwError(() => new ForbiddenException()),
};

const resultOf = (kind: string): unknown => RESULTS[kind]?.();

/** Each route is named after its method. */
@Controller('results')
@UseFilters(DeclinedFilter)
export class Results {
  @Get('plain')
  plain(@Query('kind') kind: string): unknown {
    return resultOf(kind);
  }

  @Get('decorated')
  @HttpCode(202)
  @Header('x-own', 'yes')
  decorated(@Query('kind') kind: string): unknown {
    return resultOf(kind);
  }

  @Get('passthrough')
  passthrough(@Query('kind') kind: string, @Res({ passthrough: true }) reply: Reply): unknown {
    reply.header('x-own', 'yes');
    return resultOf(kind);
  }

  @Get('mapped')
  @Piped(map((data) => ({ type: typeof data })))
  mapped(@Query('kind') kind: string): unknown {
    return resultOf(kind);
  }

  @Get('emitsPromise')
  @Piped(map(async (data) => data))
  emitsPromise(@Query('kind') kind: string): unknown {
    return resultOf(kind);
  }

  @Get('emitsRejection')
  @Piped(
    pipe(
      takeLast(1),
      map(async () => fail(new BadRequestException('emitted'))),
    ),
  )
  emitsRejection(@Query('kind') kind: string): unknown {
    return resultOf(kind);
  }

  @Get('recovered')
  @Piped(catchError(() => of('recovered')))
  @Piped(retry(1))
  recovered(@Query('kind') kind: string): unknown {
    return resultOf(kind);
  }
}

/** Each route is named after its method. */
@Controller('others')
export class Others {
  @Get('redirect')
  @Redirect('/elsewhere', 301)
  redirect(): void {}

  @Get('ownResponse')
  ownResponse(@Res() reply: Reply): void {
    setImmediate(() => reply.status(207).send('own'));
  }

  @Get('ownResponseFails')
  async ownResponseFails(@Res() reply: Reply): Promise<void> {
    reply.header('x-own', 'yes');
    throw new ForbiddenException();
  }

  @Get('next')
  next(@Next() next?: () => void): void {
    if (typeof next !== 'function') throw new BadRequestException('Fastify has no next()');
    next();
  }

  @Get('emits')
  emits(): Observable<string> {
    return emitted();
  }

  @Get('emitsLater')
  async emitsLater(): Promise<Observable<string>> {
    await nextTurn();
    return emitted();
  }

  @Get('guarded')
  @UseGuards({ canActivate: () => false })
  guarded(): void {}

  @Get('piped')
  piped(@Query('id', ParseIntPipe) id: number): number {
    return id;
  }

  @Get('cached')
  @Piped(() => of('cached'))
  cached(): string {
    return 'fresh';
  }

  @Get('timedOut')
  @Piped(timeout(1))
  timedOut(): Observable<never> {
    return NEVER;
  }

  @Sse('events')
  events(): Observable<MessageEvent> {
    return of({ data: 'a' }, { data: { b: 1 }, type: 'b' });
  }

  @Sse('promisedEvents')
  async promisedEvents(): Promise<Observable<MessageEvent>> {
    return this.events();
  }

  @Sse('interceptedEvents')
  @Piped(map((event) => ({ ...(event as object), id: 'seen' })))
  interceptedEvents(): Observable<MessageEvent> {
    return this.events();
  }

  @Sse('refusedEvents')
  refusedEvents(): never {
    throw new ForbiddenException();
  }

  @Sse('rejectedEvents')
  async rejectedEvents(): Promise<never> {
    throw new ForbiddenException();
  }

  @Sse('lateRejectedEvents')
  async lateRejectedEvents(): Promise<never> {
    await sleep(20);
    throw new ForbiddenException();
  }

  @Sse('brokenEvents')
  brokenEvents(): Observable<MessageEvent> {
    return new Observable((subscriber) => {
      subscriber.next({ data: 'a' });
      setImmediate(() => subscriber.error(new Error('broken')));
    });
  }
}

@Controller()
export class Extras {
  @Post('echo')
  echo(@Body() body: unknown): unknown {
    return body;
  }

  @Sse('plain-event')
  plainEvent(): MessageEvent {
    return { data: 'plain' };
  }
}
