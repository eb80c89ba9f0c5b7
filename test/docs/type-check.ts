import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import ts from 'typescript';
import { forJest } from '../../scripts/matrix/page-app.ts';
import type { CodeBlock } from './markdown.js';

/** Something that the compiler does not like in a block. */
export interface Problem {
  /** Page and line: `README.md:12`. */
  readonly at: string;
  readonly message: string;
}

const root = join(import.meta.dirname, '../..');

/** A block as a file; what it uses without showing it comes after it, so that its lines keep their numbers. */
function sourceOf({ code, prelude }: CodeBlock): string {
  if (prelude === undefined) return forJest(code);
  return `${code}\n${readFileSync(join(root, `test/docs/preludes/${prelude}.ts`), 'utf8')}`;
}

/** The strict options of `tsconfig.base.json`, with the target of `nest new`, whose types lack newer globals such as `Temporal`. */
function compilerOptions(): ts.CompilerOptions {
  const file = join(root, 'tsconfig.base.json');
  const { config } = ts.readConfigFile(file, (path) => ts.sys.readFile(path)) as { config: object };
  return {
    ...ts.parseJsonConfigFileContent({ ...config, files: [] }, ts.sys, root).options,
    target: ts.ScriptTarget.ES2023,
    lib: ['lib.es2023.d.ts'],
    noEmit: true,
  };
}

/**
 * Type-checks TypeScript blocks, each as a module of its own, against the built library, as a user's project does. Blocks
 * that are files find each other, and what lies beside them in `folder`.
 */
export function typeCheck(blocks: readonly CodeBlock[], folder = import.meta.dirname): Problem[] {
  const files = new Map(blocks.map((block, index) => [join(folder, block.file ?? `block-${index}.ts`), block]));
  const folders = new Set([...files.keys()].map((path) => dirname(path)));
  // redlock's `exports` leave out its types.
  const redlock = [join(root, 'node_modules/redlock/dist/index.d.ts')];
  const options = { ...compilerOptions(), paths: { redlock } };
  const disk = ts.createCompilerHost(options);
  const host: ts.CompilerHost = {
    ...disk,
    fileExists: (path) => files.has(path) || disk.fileExists(path),
    directoryExists: (path) => folders.has(path) || ts.sys.directoryExists(path),
    getSourceFile: (path, languageVersion, ...rest) => {
      const block = files.get(path);
      return block
        ? ts.createSourceFile(path, sourceOf(block), languageVersion, true)
        : disk.getSourceFile(path, languageVersion, ...rest);
    },
  };
  const program = ts.createProgram([...files.keys()], options, host);
  return [...files].flatMap(([path, block]) => {
    const file = program.getSourceFile(path);
    const found = [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)];
    return found.map(({ start, messageText }) => ({
      at: `${block.page}:${block.line + (file?.getLineAndCharacterOfPosition(start ?? 0).line ?? 0)}`,
      message: ts.flattenDiagnosticMessageText(messageText, '\n'),
    }));
  });
}

/** The events of the built library with their fields, as `LockEvents` declares them. */
export function eventFields(): [event: string, fields: string[]][] {
  const entry = join(root, 'dist/esm/core/index.d.ts');
  const program = ts.createProgram([entry], compilerOptions());
  const checker = program.getTypeChecker();
  const module = checker.getSymbolAtLocation(program.getSourceFile(entry)!)!;
  const events = checker.getDeclaredTypeOfSymbol(checker.tryGetMemberInModuleExports('LockEvents', module)!);
  return events.getProperties().map((event) => {
    const [payload] = checker.getTypeArguments(checker.getTypeOfSymbol(event) as ts.TypeReference);
    return [event.name, payload!.getProperties().map(({ name }) => name)];
  });
}
