import type { OrText, WithText } from '../../shared/env-values.js';
import type { LockClientDefaults } from './lock-options.js';

/** Lets the options inside a value be strings, such as `drain` in `shutdown: { drain }`. */
type WithNestedText<Value> = Value extends object ? WithText<Value> : Value;

/** The defaults of a client, with strings allowed, as they come from environment variables. */
export type DefaultsOrText = {
  [Name in keyof LockClientDefaults]:
    | (Name extends 'backoff' | 'shutdown' ? never : OrText<never>)
    | WithNestedText<LockClientDefaults[Name]>
    | undefined;
};
