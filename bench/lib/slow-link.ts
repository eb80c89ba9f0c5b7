import { Network } from '../../testkit/network/network.ts';

/** What the link adds to each round trip, in ms. */
export const DELAY_MS = 1;

/**
 * Starts a proxy that delays every command. It ends with its process.
 *
 * @param url of a Redis on this machine
 * @returns the URL of the proxy
 */
export async function startSlowLink(url: string): Promise<string> {
  const network = await Network.to(Number(new URL(url).port));
  network.isPrecise = true;
  network.delay('commands', () => DELAY_MS);
  return network.url;
}
