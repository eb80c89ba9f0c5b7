import { inspect, types } from 'node:util';
import { importedExports, type PackageFiles } from '../../shared/imported-exports.js';
import { loadedExports } from '../../shared/loaded-exports.js';
import { intercept, type Method } from './intercept.js';
import { isMysql, type LevelOption, type Orm } from './orm.js';

interface Client {
  readonly _activeProvider: string;
  readonly _engineConfig: { readonly transactionOptions?: LevelOption };
  $queryRawUnsafe(sql: string): unknown;
}

/** Only this private state of a `tx`, which Prisma has since 7, shows that its transaction has ended. */
const SCOPE = Symbol.for('prisma.client.transaction.scope_context');

interface Tx {
  readonly $connect?: unknown;
  readonly $runCommandRaw?: unknown;
  readonly [SCOPE]?: { readonly scopeState?: { readonly stack?: readonly unknown[] } };
}

const MEMBERS = ['$transaction', '$queryRawUnsafe', '$queryRawTyped', '$runCommandRaw'];

/** Up to Prisma 7, a client and a `tx` are proxies, and each generated client has a class of its own. */
export const PRISMA: Orm = {
  name: 'Prisma',
  classes: [
    {
      // An app may have bound `$transaction` before the startup. That method looks this one up at each call.
      own: [...MEMBERS, '_transactionWithCallback'],
      watch: (owner, { withCallback }) =>
        intercept(owner, '_transactionWithCallback', (original, self: object, [given]) => {
          const { callback, options } = given as Record<string, unknown>;
          const call: Method = (wrapped) => original.call(self, { ...(given as object), callback: wrapped });
          return withCallback(call, self, [callback, options]);
        }),
    },
    { own: MEMBERS, watch: (owner, follower) => intercept(owner, '$transaction', follower.withCallback) },
  ],
  txs: [],
  transactions: {
    mysql(tx: Client, { _activeProvider, _engineConfig }: Client, [, options]: [unknown, LevelOption]) {
      if (!isMysql(_activeProvider)) return undefined;
      return {
        client: _engineConfig,
        level: options?.isolationLevel ?? _engineConfig.transactionOptions?.isolationLevel,
        remedy: "{ isolationLevel: 'ReadCommitted' }",
        query: (sql) => tx.$queryRawUnsafe(sql),
      };
    },
  },
};

/** Since Prisma 8, a client has no class. */
export const PRISMA_8: Orm = {
  name: PRISMA.name,
  classes: [
    {
      own: ['transaction', 'orm', 'sql', 'runtime', 'contract'],
      watch: (owner, follower) => intercept(owner, 'transaction', follower.withCallback),
    },
  ],
  txs: [
    {
      members: ['invalidated', 'transaction', 'execute', 'query'],
      isOpen: (tx: { readonly invalidated: unknown }) => 'orm' in tx && tx.invalidated === false,
    },
  ],
  transactions: { nestsOn: 'transaction' },
};

/** Since Prisma 8.1, a `tx` is a plain object, whose prototype shows nothing. It has a getter where a test's fake has a value. */
export function mayBePlainPrismaTx(value: object): boolean {
  return Object.getOwnPropertyDescriptor(value, 'invalidated')?.get !== undefined;
}

/** Prisma generates its client into any folder of the app, so only the name of its export shows it. */
export const GENERATED_CLIENT = { file: /[\\/](?:client|index)\.c?js$/u, exportName: 'PrismaClient' } as const;

/** The files that a client is built on. They show that Prisma is loaded, but don't export the client's class. */
const RUNTIME_FILE = /@prisma.client.runtime.(?:client|library)\.js$/u;
const RUNTIMES: readonly PackageFiles[] = [
  { name: '@prisma/client', files: ['runtime/library.mjs'] },
  { name: '@prisma/orm-postgres', files: ['dist/runtime.mjs'] },
];

export function isPrismaLoaded(): boolean {
  return loadedExports(RUNTIME_FILE).length > 0 || RUNTIMES.some((each) => importedExports(each).length > 0);
}

/**
 * Whether a value is a proxy of a client, or with a depth of 0 has one in a field. The value may be any proxy of the
 * app, whose traps can have side effects. So this uses `inspect`, which runs none of them.
 */
export function showsPrisma(value: object, depth: -1 | 0 = -1): boolean {
  return (
    types.isProxy(value) && /\bPrismaClient\]/u.test(inspect(value, { depth, customInspect: false, colors: false }))
  );
}

/** See `TxShape.isOpen`. */
export function isOpenPrismaProxy(tx: Tx): boolean | undefined {
  if (tx.$connect !== undefined || typeof tx.$runCommandRaw !== 'function') return false;
  const stack = tx[SCOPE]?.scopeState?.stack;
  return stack && stack.length > 0;
}
