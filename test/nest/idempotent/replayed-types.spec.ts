import { expect, test } from '@jest/globals';
import { ClassSerializerInterceptor, Controller, Post, SerializeOptions, UseInterceptors } from '@nestjs/common';
import { Exclude, Expose, instanceToPlain, Transform, Type } from 'class-transformer';
import { Idempotent } from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture } from '../support/nest-fixture.js';
import type { TestResponse } from '../support/test-server.js';

class User {
  id = 1;
  @Exclude() password = 'secret';
  @Transform(({ value }) => (value as string).slice(-4)) card = 'secret-1881';
  @Transform(({ value }) => (value as Date).getTime()) joined = new Date(5);

  @Expose()
  get label(): string {
    return `user ${this.id}`;
  }
}
const SHOWN = { id: 1, card: '1881', joined: 5, label: 'user 1' };

class Guest extends User {}

class Admin extends User {
  @Exclude() key = 'secret';
}

class Anonymous extends User {
  override get label(): string {
    return 'nobody';
  }
}

class Page {
  constructor(readonly items: unknown[]) {}
}

class Team {
  @Type(() => User) lead = { id: 2, password: 'secret' };
}

class Transfer {
  iban = 'DE89';
}

class Manager extends User {}

const otherTransfer = new (class Transfer {
  cents = 5;
})();

class Wallet {
  @Type(() => Object, {
    discriminator: {
      property: 'kind',
      subTypes: [
        { value: Transfer, name: 'transfer' },
        { value: Manager, name: 'manager' },
      ],
    },
  })
  means = [new Transfer(), new Manager()];
}

@Exclude()
class Closed {
  @Expose() id = 1;
  note = 'secret';
}

class Price {
  @Transform(({ value }) => value / 100) cents = 1250;
  @Exclude() cost = 'secret';

  toJSON(): object {
    return instanceToPlain(this);
  }
}

class Renaming {
  @Transform(() => '****') card = 'secret';

  toJSON(): object {
    return { number: this.card };
  }
}

class Grouped {
  @Transform(() => '****', { groups: ['public'] }) card = 'secret';

  toJSON(): object {
    return instanceToPlain(this);
  }
}

/** Two modules may each have a class of one name. */
function dtoThat(rule: PropertyDecorator, field: string): object {
  class Dto {
    [name: string]: unknown;
  }
  rule(Dto.prototype, field);
  return Object.assign(new Dto(), { id: 1, [field]: 'secret' });
}
const [withPin, withTan] = [dtoThat(Exclude(), 'pin'), dtoThat(Exclude(), 'tan')];
const twins = [({ value }: { value: unknown }) => value, () => '****'].map((mask) => dtoThat(Transform(mask), 'iban'));

/** Each call derives another class of the same name, as a mixin or `OmitType` does. */
function listOf(item: new () => object, items: object[]): object {
  class List {
    @Type(() => item) items = items;
  }
  return new List();
}
const lists = [User, Closed, Closed].map((item) => listOf(item, [{ id: 1, password: 'secret', note: 'shown' }]));

const stamped = [Page, Object].map((base) => {
  class Stamped extends (base as ObjectConstructor) {
    @Exclude() stamp = 'secret';
  }
  return new Stamped();
});

const amounts = ['USD', 'EUR'].map((currency) => {
  class Amount {
    @Expose()
    get currency(): string {
      return currency;
    }
  }
  return new Amount();
});

class Envelope {
  constructor(private readonly user: User) {}

  toJSON(): object {
    return this.user;
  }
}

describeWithRedis("Behind Nest's serializer, the repeat of an idempotent call on another node", () => {
  const fixture = NestFixture.use();

  async function twice(result: unknown, between = async (): Promise<void> => {}): Promise<TestResponse[]> {
    let runs = 0;
    @Controller()
    @UseInterceptors(ClassSerializerInterceptor)
    @SerializeOptions({ groups: result instanceof Grouped ? ['public'] : [] })
    class Users {
      @Post()
      @Idempotent('user')
      async create(): Promise<unknown> {
        runs++;
        return result;
      }
    }
    const ask = async (): Promise<TestResponse> => (await fixture.server({ controllers: [Users] })).post('/');
    const first = await ask();
    await between();
    const repeat = await ask();
    expect([first.status, runs]).toEqual([201, 1]);
    expect(first.text + repeat.text).not.toContain('secret');
    return [first, repeat];
  }

  test.each<[string, unknown, unknown]>([
    ['an entity', new User(), SHOWN],
    [
      'entities in objects and arrays',
      { all: [[new User()], { one: new User() }] },
      { all: [[SHOWN], { one: SHOWN }] },
    ],
    ['subclasses', [new Guest(), new Admin()], [SHOWN, SHOWN]],
    ['an entity in a class without rules', new Page([new Admin()]), { items: [SHOWN] }],
    ['plain data under @Type', new Team(), { lead: { id: 2 } }],
    [
      'subtypes without rules of their own under a discriminator',
      new Wallet(),
      {
        means: [
          { iban: 'DE89', kind: 'transfer' },
          { ...SHOWN, kind: 'manager' },
        ],
      },
    ],
    ["a class with a subtype's name", otherTransfer, { cents: 5 }],
    ['a class that hides all other fields', new Closed(), { id: 1 }],
    ['an entity that serializes itself', new Price(), { cents: 12.5 }],
    [
      'classes that one mixin has derived',
      lists,
      [{ items: [{ id: 1, note: 'shown' }] }, { items: [{ id: 1 }] }, { items: [{ id: 1 }] }],
    ],
    ['classes with one name and different rules', [withPin, withTan], [{ id: 1 }, { id: 1 }]],
  ])('gets the first response for %s', async (_, result, json) => {
    expect((await twice(result)).map((response) => response.json)).toEqual([json, json]);
  });

  test('hides the fields of an entity that a toJSON returns', async () => {
    expect((await twice(new Envelope(new User())))[1]?.json).toEqual(SHOWN);
  });

  const REFUSED = { status: 409, json: { error: 'LOCK_ANSWER_NOT_KEPT' } };

  test.each<[string, unknown]>([
    ['a toJSON that keeps a masked field', { all: [new Renaming()] }],
    ['a toJSON beside rules for groups', new Grouped()],
    ['classes with one name and the same rules', twins[1]],
    ['classes that a mixin has derived from different bases', stamped[1]],
    ['classes of a mixin whose getters may differ', amounts[1]],
    ['an exposed getter that a subclass overrides', new Anonymous()],
  ])('gets a 409 for %s', async (_, result) => {
    expect((await twice(result))[1]).toMatchObject(REFUSED);
  });

  test.each([
    ['has been renamed', '"User"', '"Member"'],
    ['has lost a rule', '"exclude password"', '"exclude id"'],
  ])('gets a 409 if the class %s', async (_, now, before) => {
    const key = `${fixture.redisKey('user')}:answer`;
    const storeAsBefore = async (): Promise<void> =>
      void (await fixture.redis.set(key, (await fixture.redis.get(key))!.replace(now, before), 'KEEPTTL'));
    expect((await twice([new User()], storeAsBefore))[1]).toMatchObject(REFUSED);
  });
});
