import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

export const bench = dirname(dirname(fileURLToPath(import.meta.url)));
export const root = dirname(bench);

export type Options = ReturnType<typeof readOptions>;

/** What the command line asks for. */
export function readOptions() {
  const { values } = parseArgs({
    options: {
      json: { type: 'boolean', default: false },
      quick: { type: 'boolean', default: false },
      only: { type: 'string' },
      competitors: { type: 'string' },
      lib: { type: 'string' },
      baseline: { type: 'string' },
      all: { type: 'boolean', default: false },
      'no-write': { type: 'boolean', default: false },
      rounds: { type: 'string' },
      retry: { type: 'string' },
    },
  });
  const retryMs = values.retry === undefined ? undefined : Number(values.retry);
  if (retryMs !== undefined && !(retryMs >= 1))
    throw new Error(`--retry is "${values.retry}", but must be milliseconds`);
  const maxRounds = Number(values.rounds ?? (values.quick ? 2 : Infinity));
  if (!(maxRounds >= 1)) throw new Error(`--rounds is "${values.rounds}", but must be at least 1`);
  const isShort = !values.all && values.only === undefined;
  // The pages describe the default run.
  const isDefault =
    isShort &&
    !values.quick &&
    [values.competitors, values.lib, values.rounds, retryMs].every((value) => value === undefined);
  return {
    json: values.json,
    quick: values.quick,
    only: list(values.only),
    among: list(values.competitors),
    lib: values.lib === undefined ? root : resolve(values.lib),
    ownLib: values.lib === undefined,
    baseline: values.baseline === undefined ? undefined : resolve(values.baseline),
    isShort,
    writes: isDefault && !values['no-write'],
    retryMs,
    maxRounds,
  };
}

function list(text: string | undefined) {
  return text?.split(',').map((name) => name.trim());
}
