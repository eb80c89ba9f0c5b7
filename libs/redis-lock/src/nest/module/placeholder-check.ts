import { inspect } from 'node:util';
import type { Type } from '@nestjs/common';
import { toTemplateSyntax, type ResolvePath } from '../../client/key/foreign-placeholders.js';
import { LockArgumentError } from '../../shared/lock.errors.js';
import { HANDLER_ROOTS } from '../handlers/request-key.js';
import { routeArgumentsOf } from '../http/route-arguments.js';
import type { DecoratedMethod } from '../locked/decorated-method.js';
import { prototypesFrom } from '../locked/method-lock-registry.js';
import { parametersOf } from '../locked/parameters/parse-parameters.js';
import { writtenTemplatesOf } from '../locked/template-registry.js';
import { PATH_METADATA } from '@nestjs/common/constants.js';

/** For each decorator, creates the function that maps a foreign placeholder to one of ours. */
const RESOLVERS: Readonly<Record<string, (method: DecoratedMethod, type: Type) => ResolvePath>> = {
  '@Locked': argumentResolver,
  '@Idempotent': argumentResolver,
  '@LockedHandler': requestResolver,
  '@IdempotentHandler': requestResolver,
  '@FencedHandler': requestResolver,
};

/**
 * Refuses a template of one module instance that has a placeholder in another library's syntax.
 * @throws LockArgumentError
 */
export function assertOwnPlaceholders(classes: Iterable<Type>, name: string | undefined): void {
  for (const type of classes) {
    for (const { method, template, instance } of [...prototypesFrom(type.prototype as object)].flatMap(
      writtenTemplatesOf,
    )) {
      const resolverOf = RESOLVERS[method.decorator];
      if (!resolverOf || instance !== name) continue;
      const corrected = toTemplateSyntax(template, (path) => resolverOf(method, type)(path));
      if (corrected === template) continue;
      // Only a method's key can be a function.
      const literal = resolverOf === argumentResolver ? asKeyFunction(template) : 'give it another name';
      const message =
        `${method.where}: "${template}" has a placeholder in another syntax, which is plain text here, so calls ` +
        `with different values share one key. Write ${inspect(corrected)}. If it's meant literally, ${literal}.`;
      throw new LockArgumentError(message, template);
    }
  }
}

function asKeyFunction(template: string): string {
  return template.includes('<') ? 'build the key with lockKey in a key function' : `write () => ${inspect(template)}`;
}

function argumentResolver({ original }: DecoratedMethod): ResolvePath {
  const parameters = parametersOf(original) ?? [];
  return ([first = '', ...rest]) => {
    const index = parameters.findIndex(({ name }, at) => first === name || first === String(at));
    const parameter = parameters[index];
    if (parameter) return [parameter.rest ? first : (parameter.name ?? first), ...rest].join('.');
    const destructured = parameters.findIndex(({ fields }) => fields?.includes(first));
    return destructured < 0 ? undefined : [destructured, first, ...rest].join('.');
  };
}

/** Resolves a placeholder that names a part of the request, a parameter of the handler, or a route parameter. */
function requestResolver({ original, target, name }: DecoratedMethod, type: Type): ResolvePath {
  const known = new Map<string | undefined, string>();
  const routes: unknown[] = [type, Reflect.get(target, name) as object].map((each): unknown =>
    Reflect.getMetadata(PATH_METADATA, each),
  );
  for (const [, parameter] of routes
    .flat()
    .join('/')
    .matchAll(/:(\w+)/gu))
    known.set(parameter, `params.${parameter}`);
  const parameters = parametersOf(original) ?? [];
  // Microservices and gateways mark their payload with the same parameter type as `@Body()`.
  const isHttp = routes[1] !== undefined;
  for (const { index, part, field } of routeArgumentsOf({ target, name })) {
    const root = isHttp ? part : 'data';
    const source = field === undefined ? root : `${root}.${part === 'headers' ? field.toLowerCase() : field}`;
    for (const alias of [field, parameters[index]?.name, String(index)]) known.set(alias, source);
  }
  return (written) => {
    const [first = '', ...rest] = /^req(?:uest)?$/.test(written[0] ?? '') ? written.slice(1) : written;
    const start = known.get(first) ?? (HANDLER_ROOTS.includes(first) ? first : undefined);
    const source = start && [start, ...rest].join('.');
    // A whole part of the request, as in `{user}`, can't be a key value.
    return source?.includes('.') || (source === 'data' && known.has(first)) ? source : undefined;
  };
}
