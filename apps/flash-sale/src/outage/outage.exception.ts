import { ServiceUnavailableException } from '@nestjs/common';

/** A read failed, so it is safe to repeat. */
export class OutageException extends ServiceUnavailableException {
  constructor() {
    super("Redis or the database doesn't answer. Try again later");
  }
}

/** A server failed during a request that changes data, perhaps after it had received the change. */
export class UnknownOutcomeException extends ServiceUnavailableException {
  constructor() {
    super('A server failed or was too slow, so it is unknown whether your request takes effect', 'OUTCOME_UNKNOWN');
  }
}
