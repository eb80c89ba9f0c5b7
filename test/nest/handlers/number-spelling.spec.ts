import { expect, test } from '@jest/globals';
import {
  Body,
  Controller,
  Headers,
  Param,
  ParseFloatPipe,
  ParseIntPipe,
  Post,
  Query,
  StandardSchemaValidationPipe,
  UsePipes,
} from '@nestjs/common';
import { currentLock, FencedHandler, IdempotentHandler, LockedHandler } from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture } from '../support/nest-fixture.js';

/** Like a validator, it makes TypeScript emit the property's type. */
const Checked: PropertyDecorator = () => {};

class Line {
  @Checked id!: number;
}

class Order {
  @Checked line!: Line;
}

/** Responds with the key, whatever the handler's values are. */
const key: (...values: unknown[]) => string = () => currentLock().key;

class Hex {
  transform(text: string): number {
    return parseInt(text, 16);
  }
}

@Controller('class')
@UsePipes(Hex)
class Decoded {
  @Post(':id')
  @LockedHandler('v:<params.id>')
  decoded(@Param('id') id: number): string {
    return key(id);
  }
}

@Controller()
class Vouchers {
  @Post('method/:id')
  @UsePipes(new Hex())
  @LockedHandler('v:<params.id>')
  decoded(@Param('id') id: number): string {
    return key(id);
  }

  @Post('validated/:id')
  @UsePipes(ParseIntPipe)
  @LockedHandler('v:<params.id>')
  validated(@Param('id') id: number): string {
    return key(id);
  }

  @Post('header')
  @LockedHandler('v:<headers.x-store>')
  header(@Headers('x-store') store: number): string {
    return key(store);
  }

  @Post('typed/:id')
  @LockedHandler('v:<params.id>')
  typed(@Param('id') id: number): string {
    return key(id);
  }

  @Post('piped/:id')
  @LockedHandler(['v:<params.id>'])
  piped(@Param('id', new ParseIntPipe()) id: unknown): string {
    return key(id);
  }

  @Post('query')
  @LockedHandler('v:<query.id>')
  query(@Query('id', ParseIntPipe) id: number): string {
    return key(id);
  }

  @Post('dto')
  @LockedHandler('v:<body.line.id>')
  dto(@Body() order: Order): string {
    return key(order);
  }

  @Post('fenced/:id')
  @FencedHandler('v:<params.id>')
  fenced(@Param('id', ParseIntPipe) id: number): number {
    return id;
  }

  @Post('text/:id')
  @LockedHandler('v:<params.id>')
  text(@Param('id') id: string, @Query('id') other: number): string {
    return key(id, other);
  }

  @Post('hash/:id')
  @LockedHandler('v:<params.id>')
  hash(@Param('id', { transform: (text: string) => parseInt(text, 36) }) id: number): string {
    return key(id);
  }

  @Post('float/:id')
  @LockedHandler('v:<params.id>')
  float(@Param('id', ParseFloatPipe) id: number): string {
    return key(id);
  }

  @Post('padded/:id')
  @LockedHandler('v:<params.id:lower>')
  padded(@Param('id', ParseIntPipe) id: number): string {
    return key(id);
  }

  @Post('idempotent/:id')
  @IdempotentHandler('v:<params.id>')
  idempotent(@Param('id', ParseIntPipe) id: number): string {
    return key(id);
  }
}

let parses = 0;

function schema<Input>(parse: (input: Input) => unknown) {
  const validate = async (input: unknown): Promise<{ value: unknown }> => (parses++, { value: parse(input as Input) });
  return { schema: { '~standard': { version: 1, vendor: 'test', validate } } } as const;
}

@Controller('schema')
@UsePipes(new StandardSchemaValidationPipe())
class Seats {
  @Post('number/:id')
  @LockedHandler('v:<params.id>')
  number(@Param('id', schema(Number)) id: number): string {
    return key(id);
  }

  @Post('bigint/:id')
  @LockedHandler('v:<params.id>')
  async bigint(@Param(schema(({ id }: { id: string }) => ({ id: BigInt(id) }))) params: object): Promise<string> {
    return key(params);
  }

  @Post('in-place')
  @LockedHandler('v:<body.line.id>')
  inPlace(@Body('line', schema((line: Line) => Object.assign(line, { id: Number(line.id) }))) line: object): string {
    return key(line);
  }

  @Post('fenced/:id')
  @FencedHandler('v:<params.id>')
  fenced(@Param('id', schema(Number)) id: number): number {
    return id;
  }

  @Post('text/:id')
  @LockedHandler('v:<params.id>')
  text(@Param('id', schema(String)) id: string): string {
    return key(id);
  }

  @Post('hex/:id')
  @LockedHandler('v:<params.id>')
  hex(@Param('id', schema((id: string) => parseInt(id, 16))) id: number): string {
    return key(id);
  }
}

describeWithRedis('A value of a request that its handler takes as a number', () => {
  const fixture = NestFixture.use();
  const headers = { 'x-fencing-token': '1', 'idempotency-key': 'a', 'x-store': '007' };

  async function start(): Promise<(path: string, id?: unknown) => Promise<unknown>> {
    const server = await fixture.server({ controllers: [Vouchers, Decoded, Seats] });
    return async (path, id) => {
      const { status, text } = await server.post(path, { line: { id } }, headers);
      return status === 201 ? text : status;
    };
  }

  test('gets a 400 if it is an integer in another spelling', async () => {
    const post = await start();
    for (const id of ['09', '%2B9', '9.0', '0x9', '9e0', '%209', '-0']) expect(await post(`/typed/${id}`)).toBe(400);
    const others = [post('/piped/09'), post('/query?id=09'), post('/dto', '09'), post('/fenced/09')];
    expect(await Promise.all([...others, post('/validated/09')])).toEqual([400, 400, 400, 400, 400]);
  });

  test('gets a 400 if a schema turns another spelling into that integer', async () => {
    const post = await start();
    const send = async (id: string): Promise<unknown[]> =>
      Promise.all(
        [`number/${id}`, `bigint/${id}`, 'in-place', `fenced/${id}`].map(async (path) => post(`/schema/${path}`, id)),
      );
    expect(await send('09')).toEqual([400, 400, 400, 400]);
    expect(await send('9')).toEqual(['v:9', 'v:9', 'v:9', '9']);
  });

  test('is still fenced under a schema if the decorator is called by hand', async () => {
    @Controller()
    class Generated {
      @Post(':id')
      save(@Param('id', schema(Number)) id: number): number {
        return id;
      }
    }
    const { prototype } = Generated;
    FencedHandler('v:<params.id>')(prototype, 'save', Object.getOwnPropertyDescriptor(prototype, 'save')!);
    const server = await fixture.server({ controllers: [Generated] });
    const send = async (token: string) => (await server.post('/9', {}, { 'x-fencing-token': token })).status;
    expect([await send('5'), await send('4')]).toEqual([201, 409]);
  });

  test('keeps its spelling if a schema makes something else of it, and the schema runs once', async () => {
    const post = await start();
    parses = 0;
    expect([await post('/schema/text/09'), await post('/schema/hex/010'), parses]).toEqual(['v:09', 'v:010', 2]);
  });

  test('keeps its key if it is canonical, a fraction, too large to be exact or no number', async () => {
    const post = await start();
    for (const id of ['9', '-9', '0', '1.50', '9007199254740993', 'new'])
      expect(await post(`/typed/${id}`)).toBe(`v:${id}`);
    const others = [await post('/piped/9'), await post('/query?id=9'), await post('/dto', '9'), await post('/dto', 9)];
    expect([others, await post('/fenced/9')]).toEqual([['v:9', 'v:9', 'v:9', 'v:9'], '9']);
  });

  test('keeps its spelling as a string, behind another pipe, with a format, in a header and in a scope', async () => {
    const post = await start();
    for (const route of ['text', 'hash', 'method', 'class', 'float', 'padded'])
      expect(await post(`/${route}/09`)).toBe('v:09');
    expect(await post('/header')).toBe('v:007');
    expect(await post('/idempotent/09')).toBe('v:09:a');
  });
});
