// The manual's recipes that move money: where each stands, how it is called, and what its calls must leave behind.

export type Args = unknown[];

/** A row that records work, such as `[orderId, userId, cents]`. */
export type Entry = unknown[];

/** Returns the values of each row. Names are quoted as in PostgreSQL. */
export type Sql = (text: string) => Promise<Entry[]>;

/** What the services outside the database remember: the effect of each idempotency key, and a payment's refunds. */
export interface World {
  effects: Map<unknown, Entry>;
  refunded: number;
}

export interface Recipe {
  /** The page of each block, and a text that the block contains. */
  blocks: [page: string, text: string][];
  /** The classes that Nest creates. The first has the method. */
  providers: string[];
  /** The method to call. A path is a route, which gets a user's ID, an `Idempotency-Key` and a body. */
  method: string;
  /** The functions that the text only declares. */
  outside?: Record<string, (world: World, ...args: Args) => unknown>;
  seed: string[];

  call: Args;
  /** The ID of `call` with other arguments, or from another user. The first is also tried after a crash. */
  changed: Args[];
  /** Two calls with different IDs, which compete for the same money or stock. */
  rivals?: [Args, Args];
  /** More calls that must fail. */
  invalid: Args[];
  /** The error with which the recipe answers a repeat. */
  repeatError?: string;

  entries(sql: Sql, world: World): Promise<Entry[]>;
  /** The entries of a call that has succeeded. */
  entriesOf(args: Args, world: World): Entry[];
  /** The query for the balances, and the balances that these entries must leave. */
  balances?: [query: string, after: (entries: Entry[]) => number[]];
}

const RECIPES = 'docs/recipes.md';
const DEPOSITS: [string, string] = ['docs/guarantees.md', 'class Deposits'];

/** Adds up the amounts of one owner. An entry has its owner first and its amount last. */
const total = (entries: Entry[], owner: unknown): number =>
  entries.reduce<number>((sum, entry) => sum + (entry[0] === owner ? Number(entry.at(-1)) : 0), 0);

/** As a provider does that answers a known key with its first response, and doesn't compare the requests. */
const once = (world: World, key: unknown, effect: Entry): Entry => world.effects.getOrInsert(key, effect);

/** Of these two payments, the daily limit of 500 allows one. */
export const OVER_THE_LIMIT: [Args, Args] = [
  [3, 20, 300],
  [3, 21, 300],
];

function paymentOf(page: string, text: string): Recipe {
  return {
    blocks: [
      [page, text],
      [RECIPES, '// entities.ts'],
    ],
    providers: ['WalletPayments'],
    method: 'pay',
    outside: {
      approve(_world, _userId, centsToday) {
        if (typeof centsToday !== 'number' || centsToday > 500) throw new Error('Over the daily limit');
      },
    },
    seed: ['INSERT INTO wallet ("userId", balance) VALUES (1, 100), (2, 100), (3, 1000)'],
    call: [1, 7, 60],
    changed: [
      [1, 7, 25],
      [2, 7, 60],
    ],
    rivals: [
      [1, 7, 60],
      [1, 8, 70],
    ],
    invalid: [
      [1, 9, -5],
      [1, 9, 0.4],
      [1, 9, 101],
      [3, 9, 501],
      [4, 9, 5],
      ['01', 9, 5],
      [1, 2 ** 40, 5],
    ],
    entries: async (sql) => sql('SELECT "userId", "orderId", cents FROM payment'),
    entriesOf: (args) => [args],
    balances: [
      'SELECT balance FROM wallet ORDER BY "userId"',
      (entries) => [100, 100, 1000].map((start, at) => start - total(entries, at + 1)),
    ],
  };
}

export const payment = paymentOf('README.md', 'class WalletPayments');
export const prisma7Payment = paymentOf(RECIPES, 'PrismaService');
export const prisma8Payment = paymentOf(RECIPES, '.orm.public');

export const coupon: Recipe = {
  blocks: [[RECIPES, 'class Coupons']],
  providers: ['Coupons'],
  method: 'redeem',
  seed: [`INSERT INTO coupon (id, code, "usesLeft") VALUES (1, 'cafe5', 1), (2, 'tea5', 1)`],
  call: ['cafe5', 7],
  changed: [['tea5', 7]],
  rivals: [
    ['cafe5', 7],
    ['cafe5', 8],
  ],
  invalid: [
    ['none', 7],
    [false, 7],
    ['cafe5', 7.4],
  ],
  entries: async (sql) => sql('SELECT code, "orderId" FROM redemption JOIN coupon ON id = "couponId"'),
  entriesOf: (args) => [args],
  balances: [
    'SELECT "usesLeft" FROM coupon ORDER BY id',
    (entries) => ['cafe5', 'tea5'].map((code) => 1 - entries.filter(([used]) => used === code).length),
  ],
};

export const webhook: Recipe = {
  blocks: [[RECIPES, 'class PaymentChanges']],
  providers: ['PaymentChanges'],
  method: 'onChange',
  outside: { fetchPayment: ({ refunded }) => ({ status: 'paid', paidCents: 100, refundedCents: refunded }) },
  seed: [`INSERT INTO charge (id) VALUES ('p1')`],
  call: ['p1'],
  changed: [],
  invalid: [['none'], [false]],
  entries: async (sql) => sql('SELECT "chargeId", SUM(cents) FROM booking GROUP BY "chargeId"'),
  entriesOf: ([id], { refunded }) => [[id, 100 - refunded]],
  balances: ['SELECT booked FROM charge', (entries) => [total(entries, 'p1')]],
};

export const voucher: Recipe = {
  blocks: [['docs/choosing.md', 'class VoucherOrders']],
  providers: ['VoucherOrders'],
  method: 'buy',
  seed: ['INSERT INTO voucher (id, stock) VALUES (8, 5), (9, 1)'],
  call: [1, 8],
  changed: [[2, 8]],
  rivals: [
    [1, 9],
    [2, 9],
  ],
  invalid: [[1, 7]],
  repeatError: 'Already ordered',
  entries: async (sql) => sql('SELECT "userId", "voucherId" FROM voucher_order'),
  entriesOf: (args) => [args],
  balances: [
    'SELECT stock FROM voucher ORDER BY id',
    (entries) => [5, 1].map((stock, at) => stock - entries.filter(([, id]) => id === 8 + at).length),
  ],
};

/** The prelude's `Wallet` and `LedgerEntry`. */
const ledger = {
  seed: ['INSERT INTO wallet (id, balance) VALUES (1, 100), (2, 100)'],
  call: [1, 60, 'a'],
  changed: [
    [1, 25, 'a'],
    [2, 60, 'a'],
    [1, 60, 'A'],
  ],
  rivals: [
    [1, 60, 'a'],
    [1, 70, 'b'],
  ],
  invalid: [
    [1, -5, 'c'],
    [1, 0.4, 'c'],
    [3, 5, 'c'],
    [1, 5, ''],
  ],
  entries: async (sql) => sql('SELECT "walletId", amount FROM ledger_entry'),
  balances: [
    'SELECT balance FROM wallet ORDER BY id',
    (entries) => [1, 2].map((wallet) => 100 + total(entries, wallet)),
  ],
} satisfies Partial<Recipe>;

export const spend: Recipe = {
  ...ledger,
  blocks: [['docs/guarantees.md', 'class Wallets']],
  providers: ['Wallets'],
  method: 'spend',
  outside: { checkForFraud() {} },
  invalid: [...ledger.invalid, [1, 101, 'c']],
  entriesOf: ([id, amount]) => [[id, -Number(amount)]],
};

export const deposit: Recipe = {
  ...ledger,
  blocks: [DEPOSITS],
  providers: ['Deposits'],
  method: 'add',
  entriesOf: ([id, amount]) => [[id, amount]],
};

const rows = (...amounts: number[]) => amounts.map((amount, at) => ({ walletId: at + 1, amount }));

export const imports: Recipe = {
  ...ledger,
  blocks: [[RECIPES, 'class Imports'], DEPOSITS],
  providers: ['Imports', 'Deposits'],
  method: 'run',
  call: [1, 'i', rows(10, 20)],
  changed: [
    [1, 'i', rows(10, 25)],
    [2, 'i', rows(10, 20)],
  ],
  rivals: undefined,
  invalid: [
    [1, '', rows(10)],
    [1, 'i', rows(10, -5)],
    [1, 'i'.repeat(255), rows(10)],
  ],
  entriesOf: ([, , all]) => (all as object[]).map(Object.values),
};

export const shipping: Recipe = {
  blocks: [['docs/domain-events.md', '// shipping.ts']],
  providers: ['Shipping'],
  method: 'ship',
  outside: { book: (world, orderId, key) => void once(world, key, [Number(orderId)]) },
  seed: [`INSERT INTO "order" (id, status) VALUES (7, 'paid')`],
  call: [{ orderId: 7 }],
  changed: [],
  invalid: [],
  async entries(sql, { effects }) {
    const statuses = new Map((await sql('SELECT id, status FROM "order"')) as [unknown, string][]);
    return [...effects.values()].map(([orderId]) => [orderId, statuses.get(orderId)]);
  },
  entriesOf: ([event]) => (Number((event as { orderId: unknown }).orderId) === 7 ? [[7, 'shipped']] : []),
};

export const refund: Recipe = {
  blocks: [['docs/idempotent.md', 'class Refunds']],
  providers: ['Refunds'],
  method: 'refund',
  outside: {
    // Without an amount, this provider refunds the whole payment.
    sendRefund: (world, paymentId, amount, key) => ({
      id: key,
      amount: once(world, key, [paymentId, Number(amount ?? 100)])[1],
    }),
  },
  seed: [],
  call: [1, 'r', 40],
  changed: [
    [1, 'r', 25],
    [2, 'r', 40],
  ],
  rivals: [
    [1, 'r', 40],
    [1, 's', 40],
  ],
  invalid: [
    [1, 'r', -5],
    [1, '', 5],
  ],
  entries: async (_sql, { effects }) => [...effects.values()],
  entriesOf: ([paymentId, , amount]) => [[paymentId, amount]],
};

export const route: Recipe = {
  blocks: [['docs/idempotent.md', 'class PaymentsController']],
  providers: ['PaymentsController'],
  method: '/payments',
  outside: { charge: (world, amount, key) => ({ amount: once(world, key, [amount])[0] }) },
  seed: [],
  call: [1, 'k', { amount: 40 }],
  changed: [
    [1, 'k', { amount: 25 }],
    [2, 'k', { amount: 40 }],
  ],
  rivals: [
    [1, 'k', { amount: 40 }],
    [1, 'l', { amount: 40 }],
  ],
  invalid: [[1, 'k', { amount: -5 }]],
  entries: async (_sql, { effects }) => [...effects.values()],
  entriesOf: ([, , body]) => [Object.values(body as object)],
};
