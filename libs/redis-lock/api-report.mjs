// Compares the public types of every built entry with its report in api-report/. `--update` rewrites the reports.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, posix } from 'node:path';
import { parseArgs } from 'node:util';
import { CompilerState, Extractor, ExtractorConfig, ExtractorLogLevel } from '@microsoft/api-extractor';

const projectFolder = import.meta.dirname;
const root = join(projectFolder, '../..');
const packageJsonFullPath = join(root, 'package.json');
const committed = join(projectFolder, 'api-report');

/** @typedef {{ name: string, types: string }} Entry */

/** @returns {Entry[]} every export of the package that is a module, rather than a plain file */
function entries() {
  const { exports } = JSON.parse(readFileSync(packageJsonFullPath, 'utf8'));
  return Object.entries(exports)
    .filter(([, target]) => typeof target !== 'string')
    .map(([path, target]) => ({
      name: path === '.' ? 'index' : posix.normalize(path).replaceAll('/', '-'),
      types: join(root, target.import.types),
    }));
}

/**
 * @param {Entry} entry
 * @param {string} folder receives the report
 * @returns {ExtractorConfig}
 */
function configOf({ name, types }, folder) {
  const fail = { logLevel: ExtractorLogLevel.Error };
  const ignore = { logLevel: ExtractorLogLevel.None };
  return ExtractorConfig.prepare({
    packageJsonFullPath,
    configObjectFullPath: undefined,
    configObject: {
      projectFolder,
      mainEntryPointFilePath: types,
      newlineKind: 'lf',
      compiler: { overrideTsconfig: { extends: './tsconfig.json', include: [], files: [types] }, skipLibCheck: true },
      apiReport: {
        enabled: true,
        includeForgottenExports: true,
        reportFileName: name,
        reportFolder: folder,
        reportTempFolder: folder,
      },
      // TypeDoc checks the docstrings.
      messages: {
        compilerMessageReporting: { default: fail },
        extractorMessageReporting: { default: ignore, 'ae-wrong-input-file-type': fail },
        tsdocMessageReporting: { default: ignore },
      },
    },
  });
}

/**
 * Removes the docstrings and release tags, so that only a change of types changes a report.
 *
 * @param {string} report
 * @returns {string}
 */
function withoutNoise(report) {
  return report
    .replace(/\/\*\*.*?\*\/\s*/gs, '')
    .replace(/ (@public|\(undocumented\)|\(No @packageDocumentation.*)/g, '')
    .replace(/^ *\/\/\n/gm, '');
}

/** @param {string} folder */
function writeReports(folder) {
  const all = entries();
  /** @type {CompilerState | undefined} */
  let compilerState;
  for (const entry of all) {
    const config = configOf(entry, folder);
    compilerState ??= CompilerState.create(config, { additionalEntryPoints: all.map(({ types }) => types) });
    const { succeeded } = Extractor.invoke(config, {
      compilerState,
      messageCallback: (message) => (message.handled = message.logLevel === ExtractorLogLevel.Info),
    });
    if (!succeeded) throw new Error(`API Extractor failed on ${entry.types}`);
    const file = join(folder, `${entry.name}.api.md`);
    writeFileSync(file, withoutNoise(readFileSync(file, 'utf8')));
  }
}

const { update } = parseArgs({ options: { update: { type: 'boolean' } } }).values;
const built = mkdtempSync(join(tmpdir(), 'api-report-'));
try {
  writeReports(built);
  if (update) {
    rmSync(committed, { recursive: true, force: true });
    mkdirSync(committed);
    cpSync(built, committed, { recursive: true });
  } else {
    const diff = ['--no-pager', 'diff', '--no-index', '--exit-code', '--ignore-cr-at-eol', committed, built];
    const { status, error } = spawnSync('git', diff, { stdio: 'inherit' });
    if (error) throw error;
    if (status !== 0) {
      process.stderr.write(
        '\nThe public types differ from libs/redis-lock/api-report. If you meant to change them, run\n' +
          "`npm run api:update` and commit the reports. Break a program that follows the last release's manual only where\n" +
          'users gain, and add the upgrade step to CHANGELOG.md.\n',
      );
      process.exitCode = 1;
    }
  }
} finally {
  rmSync(built, { recursive: true, force: true });
}
