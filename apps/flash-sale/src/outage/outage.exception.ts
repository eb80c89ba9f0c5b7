import { ServiceUnavailableException } from '@nestjs/common';

export type Server = 'Redis' | 'The database';

/** A server doesn't answer, and the request has changed nothing. */
export class OutageException extends ServiceUnavailableException {
  constructor(server: Server) {
    super(`${server} doesn't answer, and nothing was changed. Try again later`);
  }
}

/** A server failed during a request that changes data. The change may have been made, or may still be made. */
export class UnknownOutcomeException extends ServiceUnavailableException {
  constructor() {
    super('A server failed or was too slow, so it is unknown whether your request takes effect', 'OUTCOME_UNKNOWN');
  }
}
