/** A key, as the engine and its events see it. */
export interface KeyName {
  /** The key as it's compared, logged and reported. */
  readonly text: string;
  /** The key without its values (`order:<>:<>`), for metric labels. */
  readonly template: string;
  /** The name for telemetry, if it differs from the template. */
  readonly label?: string;
}

/** Returns the name of a lock in events, telemetry and statistics. */
export function labelOf({ label, template }: KeyName): string {
  return label ?? template;
}
