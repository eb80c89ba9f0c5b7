import type { RedisOptions, SentinelAddress } from 'ioredis';

export type Address = Partial<SentinelAddress>;

export const SENTINEL_PORT = 26_379;

const keyOf = ({ host, port }: Address): string => `${host || '127.0.0.1'}:${port || SENTINEL_PORT}`;

/** Reads a field of a Sentinel's reply, in which names and values alternate. */
export const fieldOf = (fields: string[], name: string): string | undefined =>
  fields.find((_, at) => fields[at - 1] === name);

/** The configured and the discovered Sentinels. */
export class SentinelList {
  readonly addresses: Address[];

  constructor(private readonly options: RedisOptions) {
    this.addresses = [...new Set(options.sentinels)];
  }

  /** Appends the new Sentinels in a reply to SENTINEL SENTINELS. */
  discover(reply: unknown): void {
    for (const fields of Array.isArray(reply) ? (reply as string[][]) : []) {
      const [ip, port, flags] = ['ip', 'port', 'flags'].map((name) => fieldOf(fields, name));
      if (!ip || !port || flags?.includes('disconnected')) continue;
      const address = this.applyNatMap(ip, port);
      if (!this.addresses.map(keyOf).includes(keyOf(address))) this.addresses.push(address);
    }
  }

  /** Where we can reach a server that the Sentinels know by this address. */
  applyNatMap(host: string, port: string): SentinelAddress {
    const { natMap } = this.options;
    const key = `${host}:${port}`;
    return (
      (typeof natMap === 'function' ? natMap.call(this.options, key) : natMap?.[key]) || { host, port: Number(port) }
    );
  }
}
