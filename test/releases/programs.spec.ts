import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import ts from 'typescript';
import { run } from '../../scripts/lib/run.mjs';
import { LIBRARY, today, type Checkout } from './support/checkout.js';
import { describeReleases, isSince } from './support/describe-releases.js';
import { typeBreaks } from './support/type-breaks.js';

const COMPILE_TIMEOUT_MS = 300_000;

/** Every path that a program can import, with the files that a pattern such as `./lua/*` stands for. */
function importPaths(checkout: Checkout): string[] {
  return Object.entries(checkout.manifest.exports).flatMap(([path, target]) => {
    if (typeof target !== 'string' || !path.endsWith('*')) return posix.join(LIBRARY, path);
    const files = readdirSync(join(checkout.workspace(LIBRARY), target.slice(0, -1)), {
      recursive: true,
      encoding: 'utf8',
    });
    return files.map((file) => posix.join(LIBRARY, path.slice(0, -1), file));
  });
}

/** What Node finds in these modules, as lines of `<module> <export> <typeof>`. */
async function exportedValues({ folder }: Checkout, modules: string[]): Promise<string[]> {
  const script = `(async () => {
    for (const path of ${JSON.stringify(modules)})
      for (const [name, value] of Object.entries(await import(path))) console.log(path, name, typeof value);
  })()`;
  return (await run(process.execPath, ['--no-warnings', '-e', script], { cwd: folder })).trim().split('\n');
}

function missing(old: string[], now: string[]): string[] {
  return old.filter((each) => !now.includes(each));
}

describe("Today's package, for a program written against", () => {
  describeReleases((release) => {
    let project: string | undefined;
    let program: ts.Program;

    /** The entries that a file imports. */
    function modulesOf(file: string): (ts.Symbol | undefined)[] {
      const imports = program.getSourceFile(file)!.statements.filter(ts.isImportDeclaration);
      return imports.map(({ moduleSpecifier }) => program.getTypeChecker().getSymbolAtLocation(moduleSpecifier));
    }

    // As a user would upgrade: `upgraded` has today's library, and every other package of the release.
    beforeAll(() => {
      project = mkdtempSync(join(release.folder, 'project-'));
      const upgraded = join(project, 'upgraded');
      const installed = join(upgraded, 'node_modules', LIBRARY);
      for (const file of today.manifest.files.filter((pattern) => !pattern.startsWith('!'))) {
        cpSync(join(today.workspace(LIBRARY), file), join(installed, file), { recursive: true });
      }
      // Or else the name of the library would refer to the package around this folder.
      writeFileSync(join(upgraded, 'package.json'), '{ "type": "module" }');
      // TypeScript would take two packages with the same name and version for one.
      writeFileSync(join(installed, 'package.json'), JSON.stringify({ ...today.manifest, version: '0.0.0-today' }));
      cpSync(join(release.workspace('flash-sale'), 'src'), join(upgraded, 'app'), { recursive: true });
      if (isSince(release, '8f68022')) {
        const uses = readFileSync(join(release.folder, 'test/package/decorator-types.ts'), 'utf8');
        // These releases expect `@Idempotent` to reject `when`, which it accepts today.
        writeFileSync(join(upgraded, 'decorators.ts'), uses.replace(/@ts-expect-error an idempotent call that r/, ''));
      }
      const imports = [...release.entries.keys()].map((path, index) => `import * as entry${index} from '${path}';`);
      for (const folder of [project, upgraded]) writeFileSync(join(folder, 'entries.ts'), imports.join('\n'));
      const config = { extends: '../tsconfig.json', include: ['.'], exclude: ['**/*.spec.ts'] };
      const { fileNames, options } = ts.parseJsonConfigFileContent(config, ts.sys, project);
      program = ts.createProgram(fileNames, options);
    }, COMPILE_TIMEOUT_MS);

    afterAll(() => {
      // Jest keeps this closure, and the programs of all releases don't fit in the heap.
      program = undefined as never;
      if (project) rmSync(project, { recursive: true });
    });

    test('has every import path and command', () => {
      expect(missing(importPaths(release), importPaths(today))).toEqual([]);
      expect(missing(Object.keys(release.manifest.bin ?? {}), Object.keys(today.manifest.bin ?? {}))).toEqual([]);
    });

    test('exports every value', async () => {
      const modules = [...release.entries.keys()];
      const old = await exportedValues(release, modules);
      expect(old).toContain(`${LIBRARY} createLockClient function`);
      expect(missing(old, await exportedValues(today, modules))).toEqual([]);
    });

    test(
      'has every type, member and parameter',
      () => {
        const library = release.workspace(LIBRARY);
        const now = modulesOf(join(project!, 'upgraded/entries.ts'));
        const breaks = modulesOf(join(project!, 'entries.ts')).flatMap((old, index) => {
          expect(now[index]?.name).toContain('/upgraded/');
          return typeBreaks(program.getTypeChecker(), old!, now[index]!, (file) => file.startsWith(library));
        });
        expect(breaks).toEqual([]);
      },
      COMPILE_TIMEOUT_MS,
    );

    test(
      "compiles the release's example app and its uses of the decorators",
      () => {
        expect(program.getRootFileNames()).toContain(join(project!, 'upgraded/app/main.ts'));
        expect(ts.formatDiagnostics(ts.getPreEmitDiagnostics(program), ts.createCompilerHost({}))).toBe('');
      },
      COMPILE_TIMEOUT_MS,
    );
  });
});
