import type { Competitor } from './index.ts';
import { UnavailableError } from './unavailable.ts';

export const nodeIdempotency: Competitor = {
  name: '@node-idempotency/nestjs',
  group: 'idempotency',
  open: () => Promise.reject(new UnavailableError('It only guards routes: see workloads/route.ts')),
};
