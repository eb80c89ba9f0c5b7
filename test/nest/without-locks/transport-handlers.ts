// Handlers that take no lock, for any transport. Like app.ts, this imports nothing from the other tests.
import { setImmediate } from 'node:timers/promises';
import { Controller, Get, Scope, type NestInterceptor } from '@nestjs/common';
import { APP_GUARD, APP_INTERCEPTOR } from '@nestjs/core';
import { MessagePattern } from '@nestjs/microservices';
import { SubscribeMessage, WebSocketGateway } from '@nestjs/websockets';
import { defer, EMPTY, of, tap, throwError, type Observable } from 'rxjs';

/** What the client and the app have seen of one call. */
export type Seen = Record<'client' | 'app', string[]>;

let seen: Seen = { client: [], app: [] };

/** Ends the record of the last call, and returns that of the next one. */
export const nextRecord = (): Seen => (seen = { client: [], app: [] });
export const receive = (reply: unknown): void => void seen.client.push(JSON.stringify(reply));
export const note = (event: unknown): void => void seen.app.push(String(event));

const cold = (source: Observable<unknown>) => defer(() => (note('subscribed'), source));
const reply = (data: number) => ({ event: 'reply', data });

/** What a handler returns or throws. */
export const RESULTS: Record<string, () => unknown> = {
  object: () => reply(1),
  primitive: () => 'text',
  undefined: () => undefined,
  promise: async () => reply(1),
  'one value': () => cold(of(reply(1))),
  'two values': () => cold(of(reply(1), reply(2))),
  'no value': () => cold(EMPTY),
  'failing Observable': () => cold(throwError(() => new Error('emitted'))),
  reject: async () => Promise.reject(new Error('rejected')),
  throw: () => {
    throw new Error('thrown');
  },
};

const SCOPES = { Singleton: Scope.DEFAULT, Scoped: Scope.REQUEST };
export const HANDLERS = Object.keys(SCOPES).flatMap((scope) =>
  ['Plain', 'Shared', 'Bound'].map((shape) => scope + shape),
);

/** Each scope has a plain handler, one that also serves another transport, and one that is bound on the instance. */
export function handlers(On: (name: string) => MethodDecorator, run: () => unknown) {
  const AlsoOn = On === Get ? SubscribeMessage : Get;
  return Object.entries(SCOPES).map(([prefix, scope]) => {
    @Controller({ scope })
    @WebSocketGateway()
    class Handlers {
      constructor() {
        this.bound = this.bound.bind(this);
      }

      @On(`${prefix}Plain`)
      plain(): unknown {
        return run();
      }

      @On(`${prefix}Shared`)
      @AlsoOn(`${prefix}Shared`)
      shared(): unknown {
        return run();
      }

      @On(`${prefix}Bound`)
      bound(): unknown {
        return run();
      }
    }
    return Handlers;
  });
}

/** Its reply follows those to all earlier messages, because their handlers only wait for microtasks. */
@Controller()
@WebSocketGateway()
export class EndMarker {
  @MessagePattern('end')
  @SubscribeMessage('end')
  async end(): Promise<object> {
    return setImmediate({ event: 'end' });
  }
}

const interceptor: NestInterceptor = {
  intercept: (context, next) => next.handle().pipe(tap(() => context.getClass() === EndMarker || note('intercepted'))),
};

export const ENHANCERS = {
  'no enhancer': [],
  'a global interceptor': [{ provide: APP_INTERCEPTOR, useValue: interceptor }],
  'a scoped guard': [{ provide: APP_GUARD, scope: Scope.REQUEST, useFactory: () => ({ canActivate: () => true }) }],
};
