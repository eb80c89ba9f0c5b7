import { ROUTE_ARGS_METADATA } from '@nestjs/common/constants.js';
import { RouteParamtypes } from '@nestjs/common/enums/route-paramtypes.enum.js';

/** A parameter of a handler that gets a part of the request, or one field of it. */
export interface RouteArgument {
  readonly index: number;
  /** Such as `params`. Microservices and gateways mark their payload as `body` too. */
  readonly part: string;
  readonly field: string | undefined;
  readonly pipes: readonly unknown[];
  /** Whether it has the option `schema` of Nest 12. */
  readonly hasSchema: boolean;
}

/** The part of a request that each of Nest's parameter decorators reads. */
const PARTS: Readonly<Record<string, string>> = {
  [RouteParamtypes.PARAM]: 'params',
  [RouteParamtypes.QUERY]: 'query',
  [RouteParamtypes.BODY]: 'body',
  [RouteParamtypes.HEADERS]: 'headers',
};

/** The parameters of a method that have `@Param`, `@Query`, `@Body` or `@Headers`. */
export function routeArgumentsOf({ target, name }: { target: object; name: PropertyKey }): RouteArgument[] {
  const decorated = (Reflect.getMetadata(ROUTE_ARGS_METADATA, target.constructor, name as string) ?? {}) as Record<
    string,
    { readonly index: number; readonly data?: unknown; readonly pipes?: readonly unknown[]; readonly schema?: unknown }
  >;
  return Object.entries(decorated).flatMap(([id, { index, data, schema, pipes = [] }]) => {
    const part = PARTS[id.split(':')[0] ?? ''];
    const field = typeof data === 'string' ? data : undefined;
    return part === undefined ? [] : { index, part, field, pipes, hasSchema: schema !== undefined };
  });
}
