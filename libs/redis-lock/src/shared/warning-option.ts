import { WARNING_CODES, type LockMisuseCode, type LockWarningCode } from './warning-codes.js';
import { throwInvalidOption } from './invalid-option.js';

/**
 * Maps warning codes to what the library does about each warning:
 * - `'warn'` logs the warning, and emits it as an event.
 * - `'off'` neither logs nor emits it.
 * - `'throw'` does what `'warn'` does, and also fails the startup or the call.
 *
 * Some warnings are about mistakes in your code or configuration. The key `misuse` sets the action for all of those
 * that you don't list by code. Some costly mistakes, such as `DUPLICATE_IDEMPOTENT_KEY`, throw even with `misuse:
 * 'warn'`. To change the action for such a mistake, list its code.
 */
export type LockWarningActions = { misuse?: 'warn' | 'throw' } & {
  [Code in LockWarningCode]?: Code extends LockMisuseCode ? 'warn' | 'off' | 'throw' : 'warn' | 'off';
};

/**
 * Validates the option `warnings`.
 * @throws LockArgumentError
 */
export function resolveWarningActions(given: unknown = 'warn', owner: string): LockWarningActions {
  if (given === 'warn' || given === 'throw') return { misuse: given };
  if (typeof given !== 'object' || given === null || Array.isArray(given)) {
    throwInvalidOption('warnings', given, "'warn', 'throw' or an object such as { SLOW_WAIT: 'off' }", owner);
  }
  for (const [name, action] of Object.entries(given) as [string, unknown][]) {
    if (name !== 'misuse' && !Object.hasOwn(WARNING_CODES, name)) {
      throwInvalidOption(
        'warnings',
        name,
        'keyed by "misuse" or a warning code, as the log shows it in brackets',
        owner,
      );
    }
    const kind = WARNING_CODES[name as LockWarningCode] === 'notice' ? 'notice' : 'misuse';
    const { actions, expected } = ALLOWED[name === 'misuse' ? 'all' : kind];
    if (action !== undefined && !actions.includes(action))
      throwInvalidOption(`warnings.${name}`, action, expected, owner);
  }
  return { ...given };
}

const ALLOWED: Record<'all' | 'misuse' | 'notice', { actions: readonly unknown[]; expected: string }> = {
  all: { actions: ['warn', 'throw'], expected: "'warn' or 'throw'" },
  misuse: { actions: ['warn', 'off', 'throw'], expected: "'warn', 'off' or 'throw'" },
  notice: { actions: ['warn', 'off'], expected: "'warn' or 'off', because this warning never throws" },
};
