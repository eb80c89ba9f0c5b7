import type { Notices } from '../../../shared/warnings.js';

/** Logs each message once: all nodes of a service report the same cause, and again at each connection. */
export function onceEach(warnings: Notices): Notices {
  const said = new Set<string>();
  return {
    warn: (code, message) => {
      if (said.has(message)) return;
      said.add(message);
      warnings.warn(code, message);
    },
  };
}
