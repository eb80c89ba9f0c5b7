import { DELAY_MS, startSlowLink } from '../lib/slow-link.ts';
import { onFreeKeys } from './own-keys.ts';
import { locks } from './takes.ts';

/**
 * Callers on free keys, who connect to the URL that the work's worker sends.
 *
 * @type {typeof onFreeKeys}
 */
export const behindProxy = (context, count, keyOf) =>
  context.withWorkers(1, async (workers) => {
    const [url] = await workers.all('url');
    return onFreeKeys({ ...context, open: () => context.open({}, String(url)) }, count, keyOf);
  });

/** @type {import('./index.ts').Workload} */
export const distant = {
  name: 'distant',
  title: `One caller, a new key each time, ${DELAY_MS} ms added to each round trip`,
  takes: (competitor) => locks(competitor) || competitor.group === 'distant',
  staysWarm: true,
  run: (context) => behindProxy(context, 1, (_, turn) => `key:${turn}`),
  worker: async ({ url }, { send }) => send('url', await startSlowLink(url)),
};
