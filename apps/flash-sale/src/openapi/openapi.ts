import type { INestApplication } from '@nestjs/common';
import { DocumentBuilder, SwaggerModule, type OpenAPIObject } from '@nestjs/swagger';
import { AppConfig } from '../config/app-config.js';
import { ShownSale } from '../page/shown-sale.js';
import { swaggerPage } from './swagger-page.js';

/** The groups of routes, in the order of the page. A controller without `@ApiTags` gives its name to its group. */
const GROUPS = {
  Sale: '`@Locked` and `@LockedHandler`: one voucher per user, across all nodes',
  'Queued sale': 'The same sale for a crowd: a gate in Redis decides, and a queue worker takes `@Locked`',
  Orders: '`@Locked` with a fencing token in the row: process an order once',
  Stock: '`@Locked` with `fencedSet`: deduct stock in Redis without overselling',
  Report: '`@CronLocked`: one node runs each tick of a scheduled task',
  Payments: '`@Idempotent`: a repeated call gets the first result. It stands alone, and accepts any order id',
  Labels: 'A semaphore: at most three calls at once, across all nodes. It stands alone, and accepts any order id',
  Catalogue: 'A read/write lock: many readers, or one writer',
  Rates: '`@Leader`: one elected node polls a bank',
  Monitoring: "The library's health indicator and metrics, and the demo's counts",
};

/** The text at the top of `/api`, in Markdown. */
export function introduction({ DEMO_CONTROL_URL, REDIS_PREFIX }: AppConfig): string {
  const setUp = [
    "The examples use product 1 and the newest voucher, which the sale's page shows. To put a new voucher on sale, run " +
      'this in the database, and reload this page:',
    '`INSERT INTO seckill_voucher (total, stock, begin, end) VALUES (100, 100, UTC_TIMESTAMP() - INTERVAL 1 DAY, UTC_TIMESTAMP() + INTERVAL 1 DAY)`',
    `Then give the product its stock in Redis: \`SET ${REDIS_PREFIX}:product:1 10\``,
  ];
  return [
    'The example app of nestjs-redis-lock. Each group of routes shows one use of a lock.',
    ...(DEMO_CONTROL_URL
      ? [
          "The demo has stocked voucher 1 and product 1 for the examples. Between bursts, your order shows on the sale's page.",
        ]
      : setUp),
    'To order a voucher, first click **Authorize** and enter a user id, such as 7. Then open the first route, and click ' +
      '**Try it out** and **Execute**. Each user gets one voucher, so enter another id for the next order.',
    "While Redis or the database is down, the routes that need it respond with 503. The response's `error` says what to do:",
    "- `LOCK_UNAVAILABLE`: The route couldn't get its lock from Redis, which most routes try for 5 s. Your request has " +
      'changed nothing, so repeat it later.',
    '- `OUTCOME_UNKNOWN`: A server failed during your request, which may still take effect. Repeat an order to find ' +
      'out, but not a stock deduction or a label.',
    "- `Service Unavailable`: A read has failed, or the queued sale's gate is closed, as it is without Redis. Your " +
      'request has changed nothing, so repeat it later.',
  ].join('\n\n');
}

/** Returns a copy of the document whose examples use this voucher. */
function withVoucher(document: OpenAPIObject, voucherId: number): OpenAPIObject {
  const copy = structuredClone(document);
  for (const { get, post } of Object.values(copy.paths)) {
    for (const parameter of (get ?? post)?.parameters ?? []) {
      if ('name' in parameter && parameter.name === 'voucherId')
        parameter.schema = { ...parameter.schema, example: voucherId };
    }
  }
  return copy;
}

/**
 * Serves Swagger UI at `/api`, and the OpenAPI document at `/api-json`.
 *
 * Controllers describe their routes with decorators. nest-cli.json keeps Swagger's plugin away from them, because it
 * writes a broken import for a class from another file if the project's path isn't ASCII. For the same reason, a DTO
 * and the classes of its properties share a file.
 */
export function setUpOpenApi(app: INestApplication): void {
  const builder = new DocumentBuilder()
    .setTitle('Flash sale')
    .setDescription(introduction(app.get(AppConfig)))
    .addApiKey({ type: 'apiKey', in: 'header', name: 'x-user-id' }, 'user');
  for (const [name, description] of Object.entries(GROUPS)) builder.addTag(name, description);
  const shown = app.get(ShownSale);
  SwaggerModule.setup('api', app, () => SwaggerModule.createDocument(app, builder.build()), {
    ...swaggerPage,
    patchDocumentOnRequest: async (_request, _response, document) => withVoucher(document, await shown.readExampleId()),
  });
}
