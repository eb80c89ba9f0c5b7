import { setTimeout as sleep } from 'node:timers/promises';
import type { Cleanup } from '../../testkit/cleanup.ts';
import { Clicks, pathOf, type Route } from '../../testkit/sale/clicks.ts';
import { Pauses } from './pauses.ts';
import { newSale, untilSaved, type Where } from './sale.ts';

const stock = 2_000;
const seconds = 15;
/** How many new users arrive every 100 ms. Each clicks on all nodes. */
const usersAtOnce = 25;
/** No new users arrive while this many requests are pending. */
const patience = 1_000;

/**
 * Runs a sale that lasts long enough to watch it and to kill a node or Redis.
 *
 * @param tell adds a line to "What happened"
 * @returns how the burst ended, for the user
 */
export async function burst(
  route: Route,
  where: Where,
  cleanup: Cleanup,
  tell: (message: string) => void,
): Promise<string> {
  const voucherId = await newSale(where, stock, route);
  const path = pathOf(route, voucherId);
  const clicks = new Clicks(32);
  cleanup.add(() => clicks.close());
  const pauses = new Pauses(tell);
  let user = 0;
  let waiting = 0;
  const click = async (url: string) => {
    waiting++;
    // A node that was killed doesn't answer. The user has clicked on the others as well.
    const answer = await clicks.click(url + path, user).catch(() => undefined);
    if (answer && answer.status < 300) pauses.onOrder();
    else if (answer?.text.includes('Out of stock')) pauses.end();
    waiting--;
  };
  for (const end = Date.now() + 1_000 * seconds; Date.now() < end && !cleanup.started; await sleep(100)) {
    for (let newcomer = 0; newcomer < usersAtOnce && waiting < patience; newcomer++) {
      user++;
      for (const url of where.nodes.urls) void click(url);
    }
  }
  const paused = pauses.end();
  while (waiting > 0) await sleep(100);
  clicks.close();
  const stopped = `The burst for voucher ${voucherId} has stopped after its ${seconds} s`;
  return `${stopped}${paused ? `, of which sales paused for ${paused}` : ''}. ${await describeSales(where, voucherId)}`;
}

/** A killed node can accept an order without responding, so this counts the saved orders and not the responses. */
async function describeSales(where: Where, voucherId: number): Promise<string> {
  const atLeast = await untilSaved(where, voucherId).then(
    () => '',
    () => 'at least ',
  );
  return where.database.soldOf(voucherId).then(
    ({ orders }) => `It sold ${atLeast}${orders.toLocaleString('en')} of ${stock.toLocaleString('en')} vouchers`,
    () => 'How many it sold is unknown, because the database doesn’t answer',
  );
}
