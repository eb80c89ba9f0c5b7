// Turns a recipe's blocks into the files of an app, as a reader who copies them does.
import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import ts from 'typescript';
import { ORMS_FOLDER, PRISMA_ENV } from '../../../../testkit/orms/installed.mjs';
import { run } from '../../../../testkit/run.mjs';
import { compile, toJs, type temporaryFolder } from '../../run.js';
import { blockOf, findBlock } from '../recipe.js';
import type { DatabaseType, Orm } from './recipe-node.js';
import type { Recipe } from './recipes.js';

type Folder = Awaited<ReturnType<typeof temporaryFolder>>;

/** A change that a reader, or a planted fault, makes in a recipe. */
export type Edit = [from: string | RegExp, to: string];

/** The prelude only declares these two. */
const LEDGER = `import { Column, Entity, PrimaryColumn } from 'typeorm';
  @Entity() export class Wallet {
    @PrimaryColumn() id: number; @Column() balance: number; @Column('bigint', { nullable: true }) fence: string;
  }
  @Entity() export class LedgerEntry {
    @PrimaryColumn() paymentId: string; @Column() walletId: number; @Column() amount: number;
  }`;

/** Passes each awaited value through `afterAwait`, and also each returned call, which the caller awaits. */
const markAwaits: ts.TransformerFactory<ts.SourceFile> = (context) => {
  const { factory } = context;
  const marked = (value: ts.Expression) =>
    factory.createCallExpression(factory.createIdentifier('afterAwait'), [], [value]);
  const visit = (original: ts.Node): ts.Node => {
    const node = ts.visitEachChild(original, visit, context);
    if (ts.isAwaitExpression(node)) return factory.updateAwaitExpression(node, marked(node.expression));
    const returnsCall = ts.isReturnStatement(node) && node.expression && ts.isCallExpression(node.expression);
    return returnsCall ? factory.updateReturnStatement(node, marked(node.expression)) : node;
  };
  return (file) => visit(file) as ts.SourceFile;
};

/** Returns the modules that a node imports. */
export async function writeProject(folder: Folder, recipe: Recipe, orm: Orm, database: DatabaseType, edit?: Edit) {
  const blocks = recipe.blocks.map(([page, text]) => findBlock(page, text));
  const edited = blocks.map(({ code }) => (edit ? code.replace(...edit) : code));
  if (edit && blocks.every(({ code }, at) => code === edited[at])) throw new Error(`The recipe has no ${edit[0]}`);
  const files = await Promise.all(
    blocks.map(async ({ file = 'recipe.ts' }, at) => folder.write(toJs(file), compile(edited[at]!, [markAwaits]))),
  );
  if (blocks.some(({ prelude }) => prelude)) files.push(await folder.write('prelude.js', compile(LEDGER)));
  if (orm === 'Prisma 7') files.push(await writePrisma7(folder, database));
  if (orm === 'Prisma 8') files.push(await writePrisma8(folder));
  return files;
}

async function writePrisma7(folder: Folder, database: DatabaseType): Promise<string> {
  const [provider, adapter] =
    database === 'postgres'
      ? ['postgresql', "{ PrismaPg as Adapter } from '@prisma/adapter-pg'"]
      : ['mysql', "{ PrismaMariaDb as Adapter } from '@prisma/adapter-mariadb'"];
  await folder.write(
    'prisma7/schema.prisma',
    `generator client {\nprovider = "prisma-client-js"\noutput = "./client"\n}\ndatasource db {\nprovider = "${provider}"\n}\n${models()}`,
  );
  await prisma(folder, 'prisma7', ['generate']);
  return writeModule(
    folder,
    'prisma7/prisma.service.ts',
    `import ${adapter};
    import { PrismaClient } from './client/index.js';
    export class PrismaService extends PrismaClient {
      constructor() {
        super({ adapter: new Adapter(process.env.DATABASE_URL), transactionOptions: { timeout: 60_000, maxWait: 60_000 } });
      }
    }`,
  );
}

async function writePrisma8(folder: Folder): Promise<string> {
  await folder.write('prisma8/package.json', '{ "type": "module", "dependencies": { "@prisma/orm-postgres": "8" } }');
  await folder.write(
    'prisma8/prisma/contract.prisma',
    `// use prisma-8\n\ncapabilities {\n+postgres15\n+postgresDriver\n}\n${models()}`,
  );
  await folder.write(
    'prisma8/prisma.config.ts',
    `import { defineConfig } from '@prisma/orm-postgres/config';
    import { definePrismaConfig } from 'prisma/config';
    export default definePrismaConfig({ orm: defineConfig({ contract: './prisma/contract.prisma' }) });`,
  );
  await prisma(folder, 'prisma8', ['contract', 'emit']);
  // The tables weren't made by Prisma's migrations, so they have no signature.
  return writeModule(
    folder,
    'prisma8/prisma/db.ts',
    `import postgres from '@prisma/orm-postgres/runtime';
    import { contractFromJson } from '@prisma/orm-postgres/static';
    import type { Contract } from './contract.js';
    import json from './contract.json' with { type: 'json' };
    const contract = contractFromJson<Contract>(json);
    export const db = postgres({ contract, url: process.env.DATABASE_URL!, verifyContractSignature: false });`,
  );
}

const models = (): string => blockOf('docs/recipes.md', 'model Wallet');

/** Gives the subfolder the installed packages of that version, and runs Prisma's command line there. */
async function prisma(folder: Folder, version: string, args: string[]): Promise<void> {
  const cwd = join(folder.root, version);
  await symlink(join(ORMS_FOLDER, version, 'node_modules'), join(cwd, 'node_modules'));
  await run(join(cwd, 'node_modules/.bin/prisma'), args, { cwd, env: { ...process.env, ...PRISMA_ENV } });
}

/** Writes the TypeScript for the type check, and the JavaScript for the node. */
async function writeModule(folder: Folder, path: string, code: string): Promise<string> {
  await folder.write(path, code);
  return folder.write(toJs(path), compile(code));
}
