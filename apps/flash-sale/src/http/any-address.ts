import { networkInterfaces } from 'node:os';

/** The host that stands for all of this machine's addresses. `::` takes IPv4 too, but needs a machine with IPv6. */
export function anyAddress(): string {
  try {
    if (Object.values(networkInterfaces()).some((all) => all?.some(({ family }) => family === 'IPv6'))) return '::';
  } catch {
    // A sandbox may refuse to list the interfaces.
  }
  return '0.0.0.0';
}
