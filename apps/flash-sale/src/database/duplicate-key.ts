import { QueryFailedError } from 'typeorm';

/** Whether a unique index refused to write a row. */
export function isDuplicateKey(error: unknown): boolean {
  return error instanceof QueryFailedError && (error.driverError as { code?: string }).code === 'ER_DUP_ENTRY';
}
