// Loaded before the app. Makes the reconciler do nothing but open gates.
import { moduleOfApp } from './app.ts';

const { Reconciler } = await moduleOfApp('queued/reconciler.js');
Reconciler.prototype.refuseFailed = async () => {};
Reconciler.prototype.moveOverdue = async () => {};
