import { DELAY_MS, startSlowLink } from '../lib/slow-link.mjs';
import { onFreeKeys } from './own-keys.mjs';
import { locks } from './takes.mjs';

/** @type {import('./index.mjs').Work} */
export const distant = {
  name: 'distant',
  title: `One caller, a new key each time, ${DELAY_MS} ms added to each round trip`,
  takes: (competitor) => locks(competitor) || competitor.group === 'distant',
  staysWarm: true,
  run: (context) =>
    context.withWorkers(1, async (workers) => {
      const [url] = await workers.all('url');
      const open = () => context.open({}, String(url));
      return onFreeKeys({ ...context, open }, 1, (_, turn) => `key:${turn}`);
    }),
  worker: async ({ url }, { send }) => send('url', await startSlowLink(url)),
};
