import { UnavailableError } from './unavailable.ts';

/** @type {import('./index.ts').Competitor} */
export const nodeIdempotency = {
  name: '@node-idempotency/nestjs',
  group: 'idempotency',
  open: () => Promise.reject(new UnavailableError('It only guards routes: see workloads/route.ts')),
};
