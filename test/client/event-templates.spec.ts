import { describe, expect, test } from '@jest/globals';
import { rejection } from '../support/assertions/outcomes.js';
import { RecordedTelemetry } from '../support/doubles/recorded-telemetry.js';
import { VirtualFixture } from '../support/virtual/virtual-fixture.js';

describe("The template of a plain key has none of the key's values", () => {
  const fixture = VirtualFixture.use();
  const KEY = 'account:ann@example.com';

  test('in events', async () => {
    const client = fixture.client();
    const templates: Record<string, string> = {};
    for (const name of ['acquired', 'released', 'refused', 'forced', 'lost'] as const)
      client.events.on(name, ({ template }: { template: string }) => (templates[name] = template));
    await client.run(KEY, () => undefined);
    await client.acquire(KEY);
    await rejection(client.acquire(KEY, { wait: 0 }));
    await client.forceRelease(KEY);
    const template = 'account:<>';
    expect(templates).toEqual({
      acquired: template,
      released: template,
      refused: template,
      forced: template,
      lost: template,
    });
  });

  test('in the telemetry of a joined lock', async () => {
    const telemetry = new RecordedTelemetry();
    await using lock = await fixture.client().acquire(KEY);
    const joined = await fixture.client({ telemetry }).join(lock.serialize());
    await joined.release();
    expect(telemetry.heard).toContainEqual(expect.stringMatching(/ acquired \w+, as account:<> \(lock\)$/));
  });
});
