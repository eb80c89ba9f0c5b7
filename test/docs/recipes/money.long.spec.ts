// Puts every recipe that moves money through the same trials, with its code taken from the manual.
// To run some only, name them: npm test -- money.long -t 'MariaDB, the coupon'
import { describe, expect, jest, test } from '@jest/globals';
import { IS_FULL_RUN } from '../../../testkit/full-run.mjs';
import { hasOrms } from '../../../testkit/orms/installed.mjs';
import {
  describeIf,
  describeWithPostgres,
  describeWithRedisServer,
  describeWithServers,
} from '../../support/servers/redis.js';
import { typeCheck } from '../type-check.js';
import type { Edit } from './money/project.js';
import type { Orm } from './money/recipe-node.js';
import * as recipes from './money/recipes.js';
import { Servers, Stage } from './money/stage.js';
import * as trials from './money/trials.js';
import { blockOf, findBlock } from './recipe.js';

type Trials = Record<string, trials.Trial>;

// A trial of crashes starts up to a dozen processes.
jest.setTimeout(240_000);

const CARELESS: Trials = { 'refuses or understands what a controller without pipes passes': trials.careless };

function trialsFor({ changed }: recipes.Recipe): Trials {
  return {
    'does the same call once, on two nodes at once and again later': trials.repeated,
    ...(changed.length > 0 && { 'gives no false success to other arguments or another user': trials.conflicting }),
    ...CARELESS,
    'is right if its lock is lost after any await': trials.lostLock,
    'is right if its node is killed after any await': trials.crash,
  };
}

const PAYMENT: Trials = {
  'keeps the daily limit': trials.dailyLimit({ losesLock: false }),
  "doesn't commit once its lock is known to be lost": trials.noCommitAfterLoss,
};

const ON_TYPEORM: [name: string, recipe: recipes.Recipe, more?: Trials][] = [
  ['the payment', recipes.payment, PAYMENT],
  ['the coupon', recipes.coupon, { 'takes one lock for all spellings of its code': trials.otherSpelling }],
  [
    'the webhook',
    recipes.webhook,
    { 'books refunds that come close together': trials.refundsInARow({ losesLock: false }) },
  ],
  ['the flash sale', recipes.voucher, { 'serves two users at once without a retry': trials.twoBuyers }],
  ['the fenced wallet', recipes.spend],
  ['the deposit', recipes.deposit],
  ['the import', recipes.imports],
  ['the shipping', recipes.shipping, { 'sends no parcel for a cancelled order': trials.cancelled }],
];

const STRICT_LIMIT: Edit = [/'Not enough money'\);\n/, `$&${blockOf('docs/recipes.md', "'Try again'")}`];

/** A holder that can't reach Redis never learns of its loss. With this option too, the loss fails no call. */
const UNNOTICED_LOSS: Edit = ["<paymentId>'", "$&, { onLost: 'warn' }"];

/** A retry during the first request would get a 409, which other specs cover. */
const RETRIES_WAIT: Edit = ["keep: '24h'", "$&, wait: '50s'"];

const NO_CHECK: Edit = [/if \(typeof code.*/, ''];

/** Each trial must be able to fail, so each gets a recipe with a mistake that readers make. */
const PLANTED: [mistake: string, recipe: recipes.Recipe, edit: Edit, trial: trials.Trial, problem: RegExp][] = [
  ['no @Locked', recipes.payment, [/@Locked.*/, ''], trials.dailyLimit({ losesLock: false }), /success.*success/],
  ['no check for a repeat', recipes.coupon, [/if \(await tx.existsBy.*/, ''], trials.repeated, /Duplicate entry/],
  ['any known ID as a repeat', recipes.deposit, [/\(known\?.*\)/, '(known)'], trials.conflicting, /25, 'a' ]: success/],
  ['no check of the arguments', recipes.coupon, NO_CHECK, trials.careless, /\[ 0, 7 ]: success/],
  ['a claim without a token', recipes.spend, [/await fencedUpdate\(manager.*/, ''], trials.lostLock, /balances/],
  ['its own amount as the result', recipes.refund, ['amount: refund.amount', 'amount'], trials.crash, /25 ]: success/],
];

function passes(stage: Stage, all: Trials): void {
  test.each(Object.entries(all))('%s', async (_, trial) => expect(await trial(stage)).toEqual([]));
}

/** The recipes that need a database, except the one for Prisma 8. */
function describeRecipes(servers: Servers): void {
  for (const [name, recipe, more] of ON_TYPEORM) {
    describe(`${name} on TypeORM 1`, () => {
      passes(Stage.use(recipe, servers, 'TypeORM 1'), { ...trialsFor(recipe), ...more });
    });
    describeIf(hasOrms(), 'ORMs')(`${name} on TypeORM 0.3`, () => {
      passes(Stage.use(recipe, servers, 'TypeORM 0.3'), CARELESS);
    });
  }

  describe('the payment with its additional line', () => {
    passes(Stage.use(recipes.payment, servers, 'TypeORM 1', STRICT_LIMIT), {
      'keeps the daily limit after a lost lock': trials.dailyLimit({ losesLock: true }),
    });
  });

  describe('the webhook', () => {
    passes(Stage.use(recipes.webhook, servers, 'TypeORM 1', UNNOTICED_LOSS), {
      'books no old answer after a lost lock that it never learns of': trials.refundsInARow({ losesLock: true }),
    });
  });

  describePrisma(servers, 'Prisma 7', recipes.prisma7Payment);
}

function describePrisma(servers: Servers, orm: Orm, recipe: recipes.Recipe): void {
  describeIf(hasOrms(), 'ORMs')(`the payment on ${orm}`, () => {
    const stage = Stage.use(recipe, servers, orm);
    test('compiles', () => expect(typeCheck([findBlock(...recipe.blocks[0]!)], stage.root)).toEqual([]));
    passes(stage, { ...trialsFor(recipe), ...PAYMENT });
  });
}

describeWithServers('On MariaDB,', () => {
  const servers = new Servers('mariadb');
  describeRecipes(servers);

  describe('the refund', () => {
    passes(Stage.use(recipes.refund, servers, 'TypeORM 1'), trialsFor(recipes.refund));
  });

  describe('the route', () => {
    passes(Stage.use(recipes.route, servers, 'TypeORM 1', RETRIES_WAIT), trialsFor(recipes.route));
  });

  // TypeORM 1 refuses `undefined` itself, so this also shows that the nodes load the older version.
  describeIf(hasOrms(), 'ORMs')('a recipe with no check of the arguments on TypeORM 0.3', () => {
    const stage = Stage.use(recipes.coupon, servers, 'TypeORM 0.3', NO_CHECK);
    test('fails its trial', async () =>
      expect(await trials.careless(stage)).toContainEqual(expect.stringContaining('[ undefined, 7 ]: success')));
  });

  describe.each(PLANTED)('a recipe with %s', (_, recipe, edit, trial, problem) => {
    const stage = Stage.use(recipe, servers, 'TypeORM 1', edit);
    test('fails its trial', async () => expect(await trial(stage)).toContainEqual(expect.stringMatching(problem)));
  });
});

describeWithRedisServer('On', () =>
  describeWithPostgres('PostgreSQL,', () => {
    const servers = new Servers('postgres');
    describePrisma(servers, 'Prisma 8', recipes.prisma8Payment);
    if (IS_FULL_RUN) describeRecipes(servers);
  }),
);
