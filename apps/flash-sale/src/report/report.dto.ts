export class ReportDto {
  pendingOrders!: number;
  /** ms since the epoch. */
  at!: number;
  /** The node that wrote the report. */
  node!: string;
}
