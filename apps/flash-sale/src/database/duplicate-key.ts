import { QueryFailedError } from 'typeorm';

/** Whether a unique index rejected the row. */
export function isDuplicateKey(error: unknown): boolean {
  return error instanceof QueryFailedError && (error.driverError as { code?: string }).code === 'ER_DUP_ENTRY';
}
