/** The code that has acquired a lock, for warnings. */
export interface Caller {
  /** `OrderService.buy` */
  readonly name: string;
  /** Whether the caller is an event listener that doesn't set `reentrant`. */
  readonly isListener?: () => boolean;
}
