import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { builtinModules } from 'node:module';
import { dirname, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, test } from '@jest/globals';
import ts from 'typescript';

const root = fileURLToPath(new URL('../../', import.meta.url));
const run = promisify(execFile);

interface Manifest {
  main: string;
  types: string;
  exports: Record<string, string | Record<string, Record<string, string>>>;
  typesVersions: Record<string, Record<string, string[]>>;
  dependencies: Record<string, string>;
  peerDependencies: Record<string, string>;
}

interface Packed {
  files: { path: string }[];
}

describe('The built package', () => {
  let manifest: Manifest;
  let files: string[];

  beforeAll(async () => {
    if (!existsSync(`${root}dist/esm/index.js`)) throw new Error('Not built: npm run build');
    manifest = JSON.parse(await read('package.json')) as Manifest;
    const { stdout } = await run('npm', ['pack', '--dry-run', '--json', '--ignore-scripts'], { cwd: root });
    const [packed] = JSON.parse(stdout) as [Packed];
    files = packed.files.map(({ path }) => path);
  });

  async function read(path: string): Promise<string> {
    return readFile(root + path, 'utf8');
  }

  /** Returns the import specifiers in a file of the package. */
  async function importsOf(path: string): Promise<string[]> {
    return ts.preProcessFile(await read(path), true, true).importedFiles.map(({ fileName }) => fileName);
  }

  const isRelative = (name: string): boolean => name.startsWith('.');
  const packageOf = (name: string): string => name.split('/', name.startsWith('@') ? 2 : 1).join('/');

  async function importedPackages(paths: readonly string[]): Promise<Set<string>> {
    const names = (await Promise.all(paths.map(importsOf))).flat();
    return new Set(names.filter((name) => !isRelative(name)).map(packageOf));
  }

  const compiled = (): string[] => files.filter((path) => /^dist\/.*\.(js|d\.ts)$/.test(path));

  describe('its modules', () => {
    async function evaluate(args: string[], source: string): Promise<unknown> {
      const { stdout } = await run(process.execPath, [...args, '-e', source], { cwd: root });
      return JSON.parse(stdout) as unknown;
    }

    const report = `console.log(JSON.stringify({
      service: required.LockService === imported.LockService,
      error: required.LockError === imported.LockError,
      contract: requiredTesting.storeContract === importedTesting.storeContract,
      guard: required.isLockError(new imported.LockBusyError('k', 'held')),
      names: Object.keys(required).length === Object.keys(imported).length,
      header: imported.FENCING_TOKEN_HEADER,
    }));`;
    const oneOfEach = {
      service: true,
      error: true,
      contract: true,
      guard: true,
      names: true,
      header: 'x-fencing-token',
    };

    test('require and import give one LockService, from CommonJS', async () => {
      const source = `(async () => {
        const required = require('nestjs-redis-lock');
        const requiredTesting = require('nestjs-redis-lock/testing');
        const imported = await import('nestjs-redis-lock');
        const importedTesting = await import('nestjs-redis-lock/testing');
        ${report}
      })()`;
      expect(await evaluate(['--no-warnings', '--input-type=commonjs'], source)).toEqual(oneOfEach);
    });

    test('import and require give one LockService, from ESM', async () => {
      const source = `
        import * as imported from 'nestjs-redis-lock';
        import * as importedTesting from 'nestjs-redis-lock/testing';
        import { createRequire } from 'node:module';
        const require = createRequire(process.cwd() + '/x.js');
        const required = require('nestjs-redis-lock');
        const requiredTesting = require('nestjs-redis-lock/testing');
        ${report}`;
      expect(await evaluate(['--no-warnings', '--input-type=module'], source)).toEqual(oneOfEach);
    });

    test.each(['require', 'import'])('%s names the version that it needs if @nestjs/common is 10', async (how) => {
      // The package gets today's module without the class that came with Nest 11.
      const source = `(async () => {
        const names = Object.keys(await import('@nestjs/common')).filter((name) => name !== 'IntrinsicException');
        const dist = require('node:url').pathToFileURL('dist/').href;
        const url = new URL('../nest-10.mjs', dist).href;
        const source = 'export { ' + names.join() + ' } from "@nestjs/common";';
        require('node:module').registerHooks({
          resolve: (name, context, next) =>
            name === '@nestjs/common' && context.parentURL.startsWith(dist) ? { url, shortCircuit: true } : next(name, context),
          load: (wanted, context, next) =>
            wanted === url ? { format: 'module', source, shortCircuit: true } : next(wanted, context),
        });
        await ${how}('nestjs-redis-lock');
      })().catch(({ message }) => console.log(JSON.stringify(message)))`;
      expect(await evaluate(['--no-warnings', '--input-type=commonjs'], source)).toMatch(
        /^nestjs-redis-lock needs @nestjs\/common 11 or 12, .*npm ls @nestjs\/common/,
      );
    });

    // Loading ES modules makes Node scan their CommonJS peers, which is slow.
    test('require alone loads no ES module of the package', async () => {
      const source = `
        const { LockService } = require('nestjs-redis-lock');
        console.log(JSON.stringify([
          LockService === require('./dist/cjs/index.js').LockService,
          Object.keys(require.cache).filter((path) => path.startsWith(process.cwd() + '/dist/esm')),
        ]));`;
      expect(await evaluate(['--no-warnings', '--input-type=commonjs'], source)).toEqual([true, []]);
    });

    test.each([
      ['require', 'core', 'cjs'],
      ['require', 'store', 'cjs'],
      ['require', 'testing', 'cjs'],
      ['import', 'core', 'esm'],
      ['import', 'dashboard', 'esm'],
      ['import', 'store', 'esm'],
    ])('after %s of /%s, every entry resolves to the %s build, however it is loaded', async (how, first, format) => {
      const entries = Object.keys(manifest.exports).filter((path) => typeof manifest.exports[path] !== 'string');
      const source = `(async () => {
        await ${how}('nestjs-redis-lock/${first}');
        const wrong = [];
        for (const entry of ${JSON.stringify(entries)}) {
          const name = 'nestjs-redis-lock' + entry.slice(1);
          const loaded = [await import(name), require(name)];
          const built = require('./dist/${format}/' + entry + '/index.js');
          const names = Object.keys(built).filter((each) => each !== '__esModule');
          if (names.length === 0) wrong.push(name);
          wrong.push(...names.filter((each) => loaded.some((module) => module[each] !== built[each])));
        }
        console.log(JSON.stringify(wrong));
      })()`;
      expect(await evaluate(['--no-warnings', '--input-type=commonjs'], source)).toEqual([]);
    });

    test('the CommonJS files work in tools that do not support module-sync', async () => {
      const source = `
        const main = require('./dist/cjs/index.js');
        const testing = require('./dist/cjs/testing/index.js');
        console.log(JSON.stringify([main.FENCING_TOKEN_HEADER, typeof testing.storeContract]));`;
      expect(await evaluate(['--no-warnings', '--input-type=commonjs'], source)).toEqual([
        'x-fencing-token',
        'function',
      ]);
    });

    test.each(['esm', 'cjs'])(
      'the entries share their classes, and every export keeps its name, in %s',
      async (format) => {
        const source = `
        const [main, core, testing] = ['.', 'core', 'testing'].map((entry) => require('./dist/${format}/' + entry + '/index.js'));
        console.log(JSON.stringify({
          twice: Object.keys(core).filter((name) => core[name] !== main[name]),
          renamed: Object.keys(main).filter((name) => typeof main[name] === 'function' && main[name].name !== name),
          inherits: testing.RecordingLockService.prototype instanceof core.LockClient,
          error: new core.LockBusyError('k', 'held').name,
        }));`;
        expect(await evaluate(['--no-warnings', '--input-type=commonjs'], source)).toEqual({
          twice: [],
          renamed: [],
          inherits: true,
          error: 'LockBusyError',
        });
      },
    );

    test('an import does not keep the process alive', async () => {
      const source = `import 'nestjs-redis-lock'; import 'nestjs-redis-lock/testing'; console.log('[]');`;
      expect(await evaluate(['--no-warnings', '--input-type=module'], source)).toEqual([]);
    });
  });

  describe('its tarball', () => {
    test('contains only the compiled code and the manual', () => {
      const kindOf = (path: string): string =>
        path.replace(/^dist\/(esm|cjs)\/.*?((\.d)?\.\w+(\.map)?)$/, 'dist/$1/*$2');
      const kinds = files.filter((path) => !/^dist\/(cjs\/package\.json|lua\/)|^docs\//.test(path)).map(kindOf);
      expect([...new Set(kinds)].sort()).toEqual([
        'CHANGELOG.md',
        'CONTRIBUTING.md',
        'LICENSE',
        'README.md',
        'README.zh.md',
        'RELEASING.md',
        'SECURITY.md',
        'dist/cjs/*.d.ts',
        'dist/cjs/*.js',
        'dist/esm/*.d.ts',
        'dist/esm/*.js',
        'package.json',
      ]);
      expect(files).toContain('dist/cjs/package.json');
      expect(files.filter((path) => /\.(spec|test)\./.test(path))).toEqual([]);
    });

    /** Each match in a published text file, as `path:line: match`, percent-encoded. */
    async function matchesOf(pattern: RegExp): Promise<string[]> {
      const found: string[] = [];
      for (const path of files) {
        for (const [index, line] of (await read(path)).split(/\r?\n/).entries()) {
          const [match] = pattern.exec(line) ?? [];
          if (match) found.push(`${path}:${index + 1}: ${encodeURI(match)}`);
        }
      }
      return found;
    }

    test('refers to no source map', async () => {
      expect(await matchesOf(/sourceMappingURL/)).toEqual([]);
    });

    // Supply-chain scanners report them, because they can hide code.
    test('has no invisible characters, such as U+FEFF or those that change the direction of text', async () => {
      expect(await matchesOf(/(?!\t)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]/u)).toEqual([]);
    });

    test('contains every file that its manifest names', () => {
      const named = [manifest.main, manifest.types, ...Object.values(manifest.typesVersions['*'] ?? {}).flat()];
      for (const target of Object.values(manifest.exports)) {
        if (typeof target === 'string') named.push(target.replace('*', 'index.json'));
        else named.push(...Object.values(target).flatMap((condition) => Object.values(condition)));
      }
      expect(named.length).toBeGreaterThan(12);
      expect(named.map((path) => posix.normalize(path)).filter((path) => !files.includes(path))).toEqual([]);
    });

    test('contains the target of every relative import', async () => {
      const missing: string[] = [];
      for (const path of compiled()) {
        for (const name of (await importsOf(path)).filter(isRelative)) {
          const target = posix.join(dirname(path), path.endsWith('.d.ts') ? name.replace(/\.js$/, '.d.ts') : name);
          if (!files.includes(target)) missing.push(`${name} of ${path}`);
        }
      }
      expect(missing).toEqual([]);
    });

    test('has types that need no types of its dependencies', async () => {
      const declarations = compiled().filter((path) => path.endsWith('.d.ts'));
      expect(declarations.length).toBeGreaterThan(20);
      const peers = Object.keys(manifest.peerDependencies);
      const foreign: string[] = [];
      for (const path of declarations) {
        for (const name of (await importsOf(path)).filter((name) => !isRelative(name) && !name.startsWith('node:'))) {
          if (!peers.some((peer) => name === peer || name.startsWith(`${peer}/`))) foreign.push(`${name} of ${path}`);
        }
      }
      expect(foreign).toEqual([]);
    });

    // tsc does that for inferred types, and `/core` would then need Nest. A type annotation prevents it.
    test('has no types that import the main entry', async () => {
      const importers: string[] = [];
      for (const path of files.filter((path) => path.endsWith('.d.ts'))) {
        const targets = (await importsOf(path)).map((name) => posix.join(dirname(path), name));
        if (targets.includes('dist/esm/index.js')) importers.push(path);
      }
      expect(importers).toEqual([]);
    });

    test('has types with their comments, and without internal members', async () => {
      expect(await read('dist/esm/client/lock-client.d.ts')).toContain('* Runs the work once per key, under a lock');
      expect(await read('libs/redis-lock/src/engine/model/lock-events.ts')).toContain('@internal');
      const declarations = await Promise.all(
        compiled()
          .filter((path) => path.endsWith('.d.ts'))
          .map(read),
      );
      expect(declarations.filter((text) => text.includes('@internal'))).toEqual([]);
    });
  });

  describe.each([[[]], [['--enable-source-maps']]])('its stack traces, with the flags %j,', (flags) => {
    async function sourceText(): Promise<string> {
      const names = await readdir(`${root}libs/redis-lock/src`, { recursive: true });
      const sources = names.filter((name) => /(?<!\.spec)\.ts$/.test(name));
      return (await Promise.all(sources.map(async (name) => read(`libs/redis-lock/src/${name}`)))).join('\n');
    }

    test.each([
      ['module', 'esm', "import { createLockClient } from 'nestjs-redis-lock';"],
      ['commonjs', 'cjs', "const { createLockClient } = require('nestjs-redis-lock');"],
    ])('name our functions and a readable line, from %s', async (type, format, load) => {
      const source = `${load}
        const client = createLockClient({ store: 'memory' });
        client.acquire('').catch(({ stack }) => { console.log(stack); return client.close(); });`;
      const { stdout } = await run(process.execPath, [...flags, `--input-type=${type}`, '-e', source], { cwd: root });
      const frames = [...stdout.matchAll(new RegExp(`at (\\S+) \\(.*(dist/${format}/.+\\.js):(\\d+):\\d+\\)`, 'g'))];
      expect(frames.map(([, name]) => name)).toContain('LockClient.acquire');
      const [, name = '', path = '', line] = frames[0] ?? [];
      expect(await sourceText()).toContain(`function ${name}(`);
      expect((await read(path)).split('\n')[Number(line) - 1]).toMatch(/^.{0,200}LockArgumentError\(/);
    });
  });

  describe('its imports', () => {
    test('are dependencies, peers or Node built-ins', async () => {
      const imported = await importedPackages(compiled());
      const declared = new Set([...Object.keys(manifest.dependencies), ...Object.keys(manifest.peerDependencies)]);
      const undeclared = [...imported].filter(
        (name) => !declared.has(name) && !builtinModules.includes(name.replace(/^node:/, '')),
      );
      expect(undeclared).toEqual([]);
    });

    test('use every dependency, and every peer', async () => {
      const imported = await importedPackages(compiled());
      const declared = [...Object.keys(manifest.dependencies), ...Object.keys(manifest.peerDependencies)];
      expect(declared.filter((name) => !imported.has(name))).toEqual([]);
    });
  });
});
