import { processWarnings } from '../../../libs/redis-lock/src/shared/logger.js';

// A client without a logger would write to stderr. Jest's console keeps the warning with its spec, to show if that fails.
processWarnings.warn = (message) => console.warn(message);
