import {
  Body,
  Controller,
  Get,
  Header,
  HttpCode,
  Injectable,
  Param,
  ParseIntPipe,
  Post,
  Redirect,
  Res,
  StreamableFile,
  UseGuards,
  UseInterceptors,
  type CallHandler,
  type CanActivate,
  type ExecutionContext,
  type NestInterceptor,
} from '@nestjs/common';
import { currentLock, IdempotentHandler, LockService } from 'nestjs-redis-lock';
import { makeLost } from 'nestjs-redis-lock/testing';
import { map, of, type Observable } from 'rxjs';
import type { TestResponse } from '../support/test-server.js';
import type { Deferred } from '../../support/time/wait-for.js';

/** The members that Express and Fastify responses have in common. */
interface Reply {
  status(code: number): void;
  header(name: string, value: string): void;
}

class AuthGuard implements CanActivate {
  canActivate(context: ExecutionContext): boolean {
    const request = context.switchToHttp().getRequest<{ headers: Record<string, string>; user?: object }>();
    if (request.headers['x-user-id']) request.user = { id: Number(request.headers['x-user-id']) };
    return true;
  }
}

/** Wraps every result in an envelope, as an application's global interceptor might. */
class Envelope implements NestInterceptor {
  intercept(_: ExecutionContext, next: CallHandler): Observable<unknown> {
    return next.handle().pipe(map((data: unknown) => ({ data })));
  }
}

/** Hides the private fields of an entity based on its class, as ClassSerializerInterceptor does. */
class Serializer implements NestInterceptor {
  intercept(_: ExecutionContext, next: CallHandler): Observable<unknown> {
    return next.handle().pipe(map((value: unknown) => (value instanceof Entity ? { id: value.id } : value)));
  }
}

export class Entity {
  constructor(
    readonly id: number,
    readonly password = 'secret',
  ) {}
}

export
@Injectable()
class Bank {
  charges = 0;
  gate: Deferred<void> | undefined;
  fail: Error | undefined;

  async charge(): Promise<number> {
    const charge = ++this.charges;
    await this.gate?.promise;
    if (this.fail) throw this.fail;
    return charge;
  }
}

export
@Controller()
@UseGuards(AuthGuard)
class PaymentController {
  constructor(
    private readonly bank: Bank,
    private readonly locks: LockService,
  ) {}

  @Post('payments')
  @IdempotentHandler('payments:<user.id>')
  async pay(@Body() body: { amount?: number }, @Res({ passthrough: true }) reply: Reply): Promise<object> {
    const charge = await this.bank.charge();
    reply.status(202);
    reply.header('Location', `/payments/${charge}`);
    reply.header('X-Charge', String(charge));
    reply.header('Set-Cookie', `charge=${charge}`);
    return { charge, amount: body?.amount, key: currentLock().key };
  }

  @Post('waiting')
  @IdempotentHandler('payments:<user.id>', { wait: '20s', keep: '1h' })
  async waiting(): Promise<object> {
    return { charge: await this.bank.charge() };
  }

  @Post('optional')
  @IdempotentHandler(() => 'payments', { required: false })
  async optional(): Promise<object> {
    return { charge: await this.bank.charge() };
  }

  @Post('by-function')
  @IdempotentHandler((request: { headers: Record<string, string> }) => `tenant:${request.headers['x-tenant']}`)
  async byFunction(): Promise<object> {
    return { charge: await this.bank.charge(), key: currentLock().key };
  }

  @Post('piped/:id')
  @IdempotentHandler('payments:<user.id>')
  async piped(@Param('id', ParseIntPipe) id: number): Promise<object> {
    return { charge: await this.bank.charge(), id };
  }

  @Post('refused')
  @IdempotentHandler('payments:<user.id>')
  async refused(@Res({ passthrough: true }) reply: Reply): Promise<object> {
    const charge = await this.bank.charge();
    reply.status(charge === 1 ? 402 : 201);
    return { charge };
  }

  @Post('small')
  @IdempotentHandler('payments:<user.id>', { maxBytes: 1_000 })
  async small(): Promise<object> {
    return { charge: await this.bank.charge(), text: 'x'.repeat(1_000) };
  }

  @Post('text')
  @HttpCode(200)
  @Header('Content-Type', 'text/csv')
  @IdempotentHandler('payments:<user.id>')
  async text(): Promise<string> {
    return `charge;${await this.bank.charge()}`;
  }

  @Post('nothing')
  @HttpCode(204)
  @IdempotentHandler('payments:<user.id>')
  async nothing(): Promise<void> {
    await this.bank.charge();
  }

  @Post('observable')
  @IdempotentHandler('payments:<user.id>')
  observable(): Observable<object> {
    return of({ first: 1 }, { charge: ++this.bank.charges });
  }

  @Post('redirect')
  @Redirect()
  @IdempotentHandler('payments:<user.id>')
  async redirect(): Promise<object> {
    return { url: `/payments/${await this.bank.charge()}`, statusCode: 303 };
  }

  // An interceptor above the decorator runs inside it.
  @Post('serialised-inside')
  @UseInterceptors(Serializer)
  @IdempotentHandler('payments:<user.id>')
  async serialisedInside(): Promise<Entity> {
    return new Entity(await this.bank.charge());
  }

  @Post('enveloped')
  @IdempotentHandler('payments:<user.id>')
  @UseInterceptors(Envelope)
  async enveloped(): Promise<object> {
    return { charge: await this.bank.charge(), at: new Date(0) };
  }

  @Post('stream')
  @IdempotentHandler('payments:<user.id>')
  async stream(): Promise<StreamableFile> {
    return new StreamableFile(Buffer.from(`charge ${await this.bank.charge()}`));
  }

  @Post('lost')
  @IdempotentHandler('payments:<user.id>')
  async lost(): Promise<object> {
    const charge = await this.bank.charge();
    if (charge === 1) await makeLost(this.locks, currentLock().key);
    return { charge };
  }

  @Post('busy')
  @IdempotentHandler('payments:<user.id>')
  async busy(): Promise<object> {
    return this.locks.run('stock', async () => ({ charge: await this.bank.charge() }), { wait: 0 });
  }

  @Get('search')
  @IdempotentHandler('payments:<user.id>')
  async search(): Promise<object> {
    return { charge: await this.bank.charge() };
  }
}

export const KEY = { 'idempotency-key': '8e03978e', 'x-user-id': '1' };

/** Picks the fields of a response that a replay must reproduce. */
export function replayedFields({ status, text, headers }: TestResponse): object {
  const names = ['content-type', 'location', 'x-charge', 'etag', 'content-length'];
  return { status, text, headers: names.map((name) => headers.get(name)) };
}
