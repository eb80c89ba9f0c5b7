import 'reflect-metadata';
import { METHOD_METADATA, PATH_METADATA } from '@nestjs/common/constants.js';

/** The metadata that marks a handler other than a route. None of these packages has to be installed. */
const HANDLER_METADATA = {
  microservice: ['microservices:pattern'],
  gateway: ['websockets:message_mapping'],
  resolver: ['graphql:resolver_type', 'graphql:resolve_property'],
};

/** Whether a method has the metadata of Nest's route decorators. */
export function isRoute(method: object): boolean {
  return Reflect.hasMetadata(PATH_METADATA, method) && Reflect.hasMetadata(METHOD_METADATA, method);
}

/** Whether a method is a route, or a handler of one of Nest's own transports. */
export function isHandler(method: object): boolean {
  return isRoute(method) || hasAny(method, Object.values(HANDLER_METADATA).flat());
}

/** Whether a method handles a gateway's messages, and is neither a route nor a resolver. */
export function isGatewayOnly(method: object): boolean {
  return hasAny(method, HANDLER_METADATA.gateway) && !isRoute(method) && !hasAny(method, HANDLER_METADATA.resolver);
}

function hasAny(method: object, keys: string[]): boolean {
  return keys.some((key) => Reflect.hasMetadata(key, method));
}
