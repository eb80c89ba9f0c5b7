import { inspect } from 'node:util';
import { LockArgumentError } from './lock.errors.js';
import { WARNING_CODES, type LockMisuseCode, type LockWarningCode } from './warning-codes.js';

/**
 * What to do about each warning: `'warn'` logs and emits it, `'off'` does neither, and `'throw'` also fails the startup
 * or the call. `misuse` applies to every code that can throw and isn't listed.
 */
export type LockWarningActions = { misuse?: 'warn' | 'throw' } & {
  [Code in LockWarningCode]?: Code extends LockMisuseCode ? 'warn' | 'off' | 'throw' : 'warn' | 'off';
};

/**
 * Validates the option `warnings`.
 * @throws LockArgumentError
 */
export function resolveWarningActions(given: unknown = 'warn', owner: string): LockWarningActions {
  const refusal = (option: string, expected: string, value: unknown): LockArgumentError =>
    new LockArgumentError(
      `${owner}: invalid option "${option}": expected ${expected} (got ${inspect(value, { depth: 0 })}).`,
      owner,
    );
  if (given === 'warn' || given === 'throw') return { misuse: given };
  if (typeof given !== 'object' || given === null || Array.isArray(given)) {
    throw refusal('warnings', "'warn', 'throw' or an object such as { SLOW_WAIT: 'off' }", given);
  }
  for (const [name, action] of Object.entries(given) as [string, unknown][]) {
    if (name !== 'misuse' && !Object.hasOwn(WARNING_CODES, name)) {
      throw refusal('warnings', '"misuse" or a warning code, as the log shows it in brackets', name);
    }
    const { actions, expected } = ALLOWED[name === 'misuse' ? 'all' : WARNING_CODES[name as LockWarningCode]];
    if (action !== undefined && !actions.includes(action)) throw refusal(`warnings.${name}`, expected, action);
  }
  return { ...given };
}

const ALLOWED: Record<'all' | 'misuse' | 'notice', { actions: readonly unknown[]; expected: string }> = {
  all: { actions: ['warn', 'throw'], expected: "'warn' or 'throw'" },
  misuse: { actions: ['warn', 'off', 'throw'], expected: "'warn', 'off' or 'throw'" },
  notice: { actions: ['warn', 'off'], expected: "'warn' or 'off', because this warning never throws" },
};
