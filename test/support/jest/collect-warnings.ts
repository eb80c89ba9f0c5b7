import { processWarnings } from '../../../libs/redis-lock/src/shared/logger.js';

// A client without a logger would write to stderr. Jest's console keeps each warning with its spec, and shows it if the
// spec fails.
processWarnings.warn = (message) => console.warn(message);
