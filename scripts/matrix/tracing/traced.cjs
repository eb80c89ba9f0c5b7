// Runs the app of test/nest/without-locks under a tracer, and writes its spans and warnings to a file.
// Usage: traced.cjs <otel|sentry> <with|without> <file>
/* oxlint-disable typescript/no-unsafe-assignment, typescript/no-unsafe-member-access, typescript/no-unsafe-call, typescript/no-unsafe-return, typescript/no-unsafe-argument -- only the row installs the tracers, so they have no types here */
const { writeFileSync } = require('node:fs');

const [tracer, variant, file = ''] = process.argv.slice(2);
/** @type {{ id: string, parent: string | undefined, name: string }[]} */
const spans = [];
/** @type {string[]} */
const warnings = [];
const warn = (/** @type {unknown} */ message) => void warnings.push(String(message));
console.warn = warn;
process.on('warning', warn);

/** Loads a package that only the row installs. @type {(name: string) => any} */
const load = require;

function startOpenTelemetry() {
  const { context, diag, DiagLogLevel } = require('@opentelemetry/api');
  const { AsyncLocalStorageContextManager } = load('@opentelemetry/context-async-hooks');
  const { IORedisInstrumentation } = load('@opentelemetry/instrumentation-ioredis');
  const { NestInstrumentation } = load('@opentelemetry/instrumentation-nestjs-core');
  const { TracerProvider } = load('@opentelemetry/sdk-trace');
  diag.setLogger({ error: warn, warn, info: warn, debug: warn, verbose: warn }, DiagLogLevel.WARN);
  const onEnd = (/** @type {any} */ span) =>
    spans.push({ id: span.spanContext().spanId, parent: span.parentSpanContext?.spanId, name: span.name });
  const provider = new TracerProvider({ spanProcessors: [{ onStart() {}, onEnd }] });
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  for (const each of [new NestInstrumentation(), new IORedisInstrumentation()]) each.setTracerProvider(provider);
  const inSpan = (/** @type {string} */ name, /** @type {() => Promise<unknown>} */ work) =>
    provider.getTracer('app').startActiveSpan(name, (/** @type {any} */ span) => work().finally(() => span.end()));
  return { imports: [], inSpan };
}

function startSentry() {
  const Sentry = load('@sentry/nestjs');
  const transport = () => ({ send: async () => ({}), flush: async () => true });
  // Sentry needs a DSN to trace at all. Only the transport would use it.
  const client = Sentry.init({ dsn: 'http://key@127.0.0.1/1', transport, spotlight: false, tracesSampleRate: 1 });
  client.on('spanEnd', (/** @type {unknown} */ span) => {
    const { span_id: id, parent_span_id: parent, description, name = description } = Sentry.spanToJSON(span);
    spans.push({ id, parent, name });
  });
  const inSpan = (/** @type {string} */ name, /** @type {() => Promise<unknown>} */ work) =>
    Sentry.startSpan({ name }, work);
  return { imports: [load('@sentry/nestjs/setup').SentryModule.forRoot()], inSpan };
}

async function main() {
  const { imports, inSpan } = tracer === 'sentry' ? startSentry() : startOpenTelemetry();
  const connection = process.env['REDIS_URL'] ?? '';
  const visits = [];
  for (const platform of ['express', 'fastify']) {
    const ours = variant === 'with' ? [load('nestjs-redis-lock').RedisLockModule.forRoot({ connection })] : [];
    const setup = { platform, database: { type: 'sqljs' }, imports: [...imports, ...ours] };
    const { plainEvent: _, ...seen } = await load('./dist/app.js').visit(setup);
    visits.push(seen);
  }
  // A control, which proves that the tracer records Redis commands.
  const redis = new (load('ioredis').Redis)(connection);
  await redis.ping();
  await inSpan('control', async () => redis.get('control'));
  redis.disconnect();

  const names = new Map(spans.map(({ id, name }) => [id, name]));
  /** How often each span occurs below each parent. @type {Record<string, number>} */
  const counts = {};
  for (const { parent = '', name } of spans) {
    const line = `${names.get(parent) ?? ''} > ${name}`.replace(/:\d{4,5}\b/g, '');
    // Sentry starts a trace for each connection. Those spans are legitimate unless they appear in another trace.
    if (/^( > redis-connect$|redis-connect > )/.test(line)) continue;
    counts[line] = (counts[line] ?? 0) + 1;
  }
  writeFileSync(file, JSON.stringify({ spans: counts, warnings, visits }));
}
void main();
