import * as terminus from '@nestjs/terminus';

type Result<Key extends string> = terminus.HealthIndicatorResult<Key>;

interface Terminus10 {
  readonly HealthCheckError: new (message: string, causes: object) => Error;
}

/** Makes results for terminus 10, which has no `HealthIndicatorService` and only takes an error for `down`. */
export function sessionOfTerminus10<Key extends string>(
  key: Key,
): Record<'up' | 'down', (details: object) => Result<Key>> {
  return {
    up: (details) => ({ [key]: { status: 'up', ...details } }) as Result<Key>,
    down: (details) => {
      // Not a plain property access, which bundlers would report as a missing export of later versions.
      const HealthCheckError = Reflect.get(terminus, 'HealthCheckError') as Terminus10['HealthCheckError'];
      throw new HealthCheckError('Locks are unavailable', { [key]: { status: 'down', ...details } });
    },
  };
}
