import { UnavailableError } from './unavailable.mjs';

/** @type {import('./index.mjs').Competitor} */
export const nodeIdempotency = {
  name: '@node-idempotency/nestjs',
  group: 'idempotency',
  open: () => Promise.reject(new UnavailableError('It only guards routes: see workloads/route.mjs')),
};
