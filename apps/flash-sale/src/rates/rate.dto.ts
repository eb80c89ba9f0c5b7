export class RateDto {
  dollarsForEuro!: number;
  /** ms since the epoch. */
  at!: number;
  /** The leader that fetched the rate. */
  node!: string;
}
