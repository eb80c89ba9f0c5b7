import { userInfo } from 'node:os';
import { processName } from '../../shared/process-name.js';

/** The default of `--by`. In a container, the user may have no name. */
export function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return processName();
  }
}
