// Writes the Lua scripts as files, for clients in other languages. Their descriptions come from their modules.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import ts from 'typescript';

/** The folder of the compiled scripts for each published folder. There are two, because both have an `acquire`. */
const FOLDERS = { '': 'dist/esm/store/redis', 'redlock/': 'dist/esm/store/redlock' };

/** @typedef {{ name: string, keys: readonly string[], lua: string, sha: string }} Script */

/** Writes a file for each script, and `index.json` with their keys, arguments and digests. @param {string} out */
export async function writeScripts(out) {
  /** @type {[name: string, about: object][]} */
  const scripts = [];
  for (const [folder, compiled] of Object.entries(FOLDERS)) {
    const files = readdirSync(compiled, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.js'));
    for (const file of files.sort()) {
      const path = join(compiled, file);
      const module = /** @type {Record<string, unknown>} */ (await import(pathToFileURL(path).href));
      const declared = declarationsIn(path.replace(/js$/, 'd.ts'));
      for (const [exported, value] of Object.entries(module)) {
        if (!isScript(value)) continue;
        const target = `${folder}${value.name}.lua`;
        mkdirSync(dirname(join(out, target)), { recursive: true });
        // The exact text that is sent, because a single extra byte would change its digest.
        writeFileSync(join(out, target), value.lua);
        scripts.push([folder + value.name, { file: target, ...aboutScript(value, declared.get(exported)) }]);
      }
    }
  }
  const { PROTOCOL_VERSION } = await import(pathToFileURL('dist/esm/store/layout.js').href);
  const index = { protocol: PROTOCOL_VERSION, scripts: Object.fromEntries(scripts) };
  writeFileSync(join(out, 'index.json'), `${JSON.stringify(index, null, 2)}\n`);
}

/** @param {unknown} value @returns {value is Script} */
function isScript(value) {
  return typeof value === 'object' && value !== null && 'sha' in value && 'lua' in value;
}

/** @param {Script} script @param {ts.VariableStatement | undefined} declared */
function aboutScript({ name, keys, lua, sha }, declared) {
  const type = declared?.declarationList.declarations[0]?.type;
  if (!declared || !type || !(ts.isImportTypeNode(type) || ts.isTypeReferenceNode(type)))
    throw new Error(`The script ${name} has no declared type`);
  const forms = tuplesOf(type.typeArguments?.[0]);
  const longest = forms.reduce((one, other) => (other.length > one.length ? other : one));
  const needed = Math.min(...forms.map((form) => form.filter(({ questionToken }) => !questionToken).length));
  const names = longest.map((member) => member.name.getText());
  return {
    sha1: sha,
    keys,
    // The script takes any number of keys, because it works on several locks.
    ...(/\bKEYS\b(?!\[)/.test(lua) && { repeats: true }),
    args: names.slice(0, needed),
    ...(names.length > needed && { optional: names.slice(needed) }),
    description: ts
      .getJSDocCommentsAndTags(declared)
      .map((doc) => ts.getTextOfJSDocComment(doc.comment))
      .join('\n'),
  };
}

/**
 * The forms that a script's arguments may have.
 *
 * @param {ts.TypeNode | undefined} type
 * @returns {ts.NamedTupleMember[][]}
 */
function tuplesOf(type) {
  if (type && ts.isUnionTypeNode(type)) return type.types.flatMap(tuplesOf);
  if (type && ts.isTypeOperatorNode(type)) return tuplesOf(type.type);
  // A rest element holds the arguments for further locks.
  if (type && ts.isTupleTypeNode(type)) {
    const named = type.elements.filter(ts.isNamedTupleMember);
    if (named.length === type.elements.length) return [named.filter(({ dotDotDotToken }) => !dotDotDotToken)];
  }
  throw new Error(`Every argument of a script needs a name: ${type?.getText()}`);
}

/** The exported constants of a module, as they are declared. @param {string} path */
function declarationsIn(path) {
  const file = ts.createSourceFile(path, readFileSync(path, 'utf8'), ts.ScriptTarget.Latest, true);
  const constants = file.statements.filter(ts.isVariableStatement);
  return new Map(constants.flatMap((one) => one.declarationList.declarations.map(({ name }) => [name.getText(), one])));
}
