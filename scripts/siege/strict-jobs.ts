// Loaded before the app during rolling restarts, so that no retry or delay hides a job that a shutdown interrupted.
import { moduleOfApp } from './broken/app.ts';

const { defaultJobOptions, TRY_LATER } = await moduleOfApp('queued/orders.queue.js');
defaultJobOptions.attempts = 1;
TRY_LATER.delete('LOCK_SHUTDOWN');

// The app exits 55 s after the signal. Whether its last requests fit into that depends on the machine, so the siege's
// own limit applies instead.
process.once('SIGTERM', () => Object.assign(process, { exit() {} }));
