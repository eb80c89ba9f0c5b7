/** A key, as the engine and its events see it. */
export interface KeyName {
  /** The key as it's compared, logged and reported. */
  readonly text: string;
  /** The key without its values (`order:<>:<>`), for metric labels. */
  readonly template: string;
  /** What telemetry calls it, if that isn't the template. */
  readonly label?: string;
}

/** What telemetry and statistics call the lock. */
export function labelOf({ label, template }: KeyName): string {
  return label ?? template;
}
