// A process that holds a lock until it receives input, and reports the span of its hold.
import { once } from 'node:events';
import { TracerProvider, InMemorySpanExporter, SimpleSpanProcessor } from '@opentelemetry/sdk-trace';
import { createLockClient } from 'nestjs-redis-lock';
import { openTelemetry } from 'nestjs-redis-lock/otel';

const { url, prefix, key } = JSON.parse(process.argv[2] ?? '{}');

/** @type {import('@opentelemetry/sdk-trace').ReadableSpan[]} */
const started = [];
const exporter = new SimpleSpanProcessor({ exporter: new InMemorySpanExporter() });
const processor = {
  onStart: (/** @type {any} */ span) => void started.push(span),
  onEnd: exporter.onEnd.bind(exporter),
  forceFlush: async () => {},
  shutdown: async () => {},
};
const tracerProvider = new TracerProvider({ spanProcessors: [processor] });
const locks = createLockClient({ connection: url, prefix, telemetry: openTelemetry({ tracerProvider }) });
await locks.run(key, async () => {
  const { traceId, spanId } = started.at(-1)?.spanContext() ?? {};
  process.stdout.write(`${JSON.stringify({ event: 'holds', trace: { traceId, spanId } })}\n`);
  await once(process.stdin, 'data');
});
await locks.close();
process.stdin.destroy();
