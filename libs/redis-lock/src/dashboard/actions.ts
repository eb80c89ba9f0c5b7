/** What the page may ask its server to do, and the answers. The page imports this file too; see frames.ts. */

/** The body of a POST: takes a lock away from whoever holds it. */
export interface ReleaseRequest {
  readonly action: 'release';
  readonly key: string;
  /** Only this holder, or this waiting member. Whoever has got the lock in the meantime keeps it. */
  readonly member?: string;
}

/** The answer to it. */
export interface ReleaseResponse {
  /** Who has lost the lock, and whether its process could be told. */
  readonly released: readonly { readonly member: string; readonly told: boolean }[];
  /** Whose place in the queue is gone. */
  readonly removed: readonly string[];
}

/** The body of a POST: does something to the scheduled task of this name. */
export type TaskRequest =
  | { readonly action: 'run'; readonly task: string; readonly tick?: number | undefined }
  | { readonly action: 'pause'; readonly task: string; readonly until?: string | undefined }
  | { readonly action: 'resume'; readonly task: string };

/** The response to it. A request to run a task is answered when the run begins. */
export interface TaskResponse {
  /** Where the run began; absent if the task's lock was taken, and for other actions. */
  readonly started?: { readonly host: string; readonly pid: number };
}

/** The body of an answer that isn't 200. */
export type ErrorResponse = { readonly message: string };
