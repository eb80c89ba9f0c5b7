import type { RedisOptions, SentinelAddress } from 'ioredis';

export type Address = Partial<SentinelAddress>;

export const SENTINEL_PORT = 26_379;

const keyOf = ({ host, port }: Address): string => `${host || '127.0.0.1'}:${port || SENTINEL_PORT}`;

/**
 * The configured and the discovered Sentinels, in the order in which they are asked. One stays first while its master
 * works, because another may be cut off, and name a replaced master.
 */
export class SentinelList {
  readonly addresses: Address[];
  private trustsFirst = true;
  private isSecondTry = false;

  constructor(private readonly options: RedisOptions) {
    this.addresses = [...new Set(options.sentinels)];
  }

  /** Returns the order for the next round of queries. */
  nextRound(): Address[] {
    if (!this.trustsFirst) this.rotate(1);
    this.trustsFirst = true;
    return [...this.addresses];
  }

  onFailoverAnnounced(by: Address): void {
    this.rotate(this.addresses.indexOf(by));
    this.trustsFirst = true;
  }

  onMasterNamed(by: Address): void {
    this.rotate(this.addresses.indexOf(by));
    this.trustsFirst = false;
  }

  /** If the connection breaks before the master has reported its role, that master gets one more try. */
  onMasterReached(): void {
    this.trustsFirst = this.isSecondTry = !this.isSecondTry;
  }

  onRoleChecked(isMaster: boolean): void {
    this.trustsFirst = isMaster;
    this.isSecondTry = false;
  }

  /** Appends the new Sentinels in a reply to SENTINEL SENTINELS. */
  discover(reply: unknown): void {
    for (const fields of Array.isArray(reply) ? (reply as string[][]) : []) {
      const [ip, port, flags] = ['ip', 'port', 'flags'].map((name) => fields.find((_, at) => fields[at - 1] === name));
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

  private rotate(count: number): void {
    this.addresses.push(...this.addresses.splice(0, count));
  }
}
