/** The code that has acquired a lock, for warnings. */
export interface Caller {
  /** `OrderService.buy` */
  readonly name: string;
  /** Whether it's an event listener that doesn't say if it may re-enter. */
  readonly isListener?: () => boolean;
}
