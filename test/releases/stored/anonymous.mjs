// Keeps the machine's name out of the fixtures, and its paths, which BullMQ stores with a failed job's stack.
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';

os.hostname = () => 'web-1';
syncBuiltinESMExports();
Error.stackTraceLimit = 0;
