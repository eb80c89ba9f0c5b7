import { expect, it } from '@jest/globals';
import { mayBeRenamed, positionalTemplate } from './renamed-parameters.js';

it.each([
  ['order:<id>', ['id2'], 'order:<0>'],
  ['<user>:<dto.id?:int>:<0>', ['dto$1', 'user'], '<1>:<0.id?:int>:<0>'],
  ['<<id>:<<<id:uuid>', ['other', 'id_1'], '<<id>:<<<1:uuid>'],
  ['<id>', ['id1', 'id2'], undefined],
  ['<id>', ['ids'], undefined],
  ['<id>:<usr>', ['id2', 'user'], undefined],
])('the positional form of %s for %j is %s', (template, names, expected) => {
  const parameters = names.map((name) => ({ name, rest: false }));
  expect(positionalTemplate(template, parameters)).toBe(expected);
});

it.each([
  ['user2', ['user2', 'user22'], true],
  ['user2', ['user', 'user2', 'user22'], false],
  ['user2', ['user1', 'user2'], false],
  ['line1', ['line1', 'line12'], false],
])('mayBeRenamed(%s, %j) returns %s', (name, names, expected) => {
  expect(
    mayBeRenamed(
      name,
      names.map((each) => ({ name: each, rest: false })),
    ),
  ).toBe(expected);
});
