import type { Notices } from '../../../shared/warnings.js';

/** Logs each message once: all servers of a service report the same cause, and again at each connection. */
export function dedupeWarnings(warnings: Notices): Notices {
  const logged = new Set<string>();
  return {
    warn: (code, message) => {
      if (logged.has(message)) return;
      logged.add(message);
      warnings.warn(code, message);
    },
  };
}
