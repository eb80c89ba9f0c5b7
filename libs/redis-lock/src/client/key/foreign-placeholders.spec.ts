import { expect, test } from '@jest/globals';
import { toTemplateSyntax, type ResolvePath } from './foreign-placeholders.js';

/** For a method `(id, dto)`. */
const resolve: ResolvePath = (path) => (['id', 'dto', '0', '1'].includes(path[0]!) ? path.join('.') : undefined);

test.each([
  '{id}',
  '${id}',
  '{{id}}',
  '{{ id }}',
  '#{id}',
  '#{#id}',
  '%{id}',
  '%(id)s',
  '%id%',
  '[id]',
  '#id',
  '$id',
  '@id',
  ':id',
  '${id.toString()}',
  '${id ?? 0}',
  '{{ id | lower }}',
  '{$id}',
  '{id:int}',
])('rewrites order:%s as order:<id>', (written) => {
  expect(toTemplateSyntax(`order:${written}`, resolve)).toBe('order:<id>');
});

test.each([
  ['orders/:id/pay', 'orders/<id>/pay'],
  ['order:#id-#dto.sku', 'order:<id>-<dto.sku>'],
  ['order:<id>:{dto.items[0].sku}', 'order:<id>:<dto.items.0.sku>'],
  ['order:{0}:{1.sku}', 'order:<0>:<1.sku>'],
  ['order:%s:%d', 'order:<0>:<1>'],
  ['order:{}', 'order:<0>'],
  ['order:$1', 'order:<0>'],
  ['order:#p0:#root.args[1].sku', 'order:<0>:<1.sku>'],
  ['order:${args[0]}', 'order:<0>'],
  ['order:${renamed}', 'order:<renamed>'],
  ['order:${dto?.sku}', 'order:<dto.sku>'],
  ['order:{orderId}', 'order:<orderId>'],
  ['order:{order.id}:{shop_id}', 'order:<order.id>:<shop_id>'],
  ['{shop}:order:{id}', '{shop}:order:<id>'],
])('rewrites %s as %s', (written, ours) => {
  expect(toTemplateSyntax(written, resolve)).toBe(ours);
});

test.each([
  '{shop}:order:<id>',
  '{shop}:report',
  '{paid}:{GRID}:report',
  '{dto:1}:report',
  '${<id>}',
  '{<id>}:order',
  '{dto}:<dto.id>',
  '{id}:<id?:int>',
  '{1}:order:<id>',
  'order:id',
  'printer#1',
  'slot[0]',
  'price:$5',
  'caf%c3%a9:%d0%b0',
  'mail:info@example.com',
  'a<<b',
])('leaves %s unchanged', (template) => {
  expect(toTemplateSyntax(template, resolve)).toBe(template);
});
