import { DELAY_MS, startSlowLink } from '../lib/slow-link.ts';
import type { Workload } from './index.ts';
import { onFreeKeys } from './own-keys.ts';
import { locks } from './takes.ts';

/** Callers on free keys, who connect to the URL that the work's worker sends. */
export const behindProxy = (...[context, count, keyOf]: Parameters<typeof onFreeKeys>) =>
  context.withWorkers(1, async (workers) => {
    const [url] = await workers.all('url');
    return onFreeKeys({ ...context, open: () => context.open({}, String(url)) }, count, keyOf);
  });

export const distant: Workload = {
  name: 'distant',
  title: `One caller, a new key each time, ${DELAY_MS} ms added to each round trip`,
  takes: (competitor) => locks(competitor) || competitor.group === 'distant',
  staysWarm: true,
  run: (context) => behindProxy(context, 1, (_, turn) => `key:${turn}`),
  worker: async ({ url }, { send }) => send('url', await startSlowLink(url)),
};
