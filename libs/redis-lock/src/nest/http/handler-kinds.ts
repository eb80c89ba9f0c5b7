import 'reflect-metadata';
import { METHOD_METADATA, PATH_METADATA } from '@nestjs/common/constants.js';

// None of the packages that set this metadata has to be installed.
const GATEWAY_METADATA = 'websockets:message_mapping';
const OTHER_METADATA = ['microservices:pattern', 'graphql:resolver_type', 'graphql:resolve_property'];

/** Whether a method has the metadata of Nest's route decorators. */
export function isRoute(method: object): boolean {
  return Reflect.hasMetadata(PATH_METADATA, method) && Reflect.hasMetadata(METHOD_METADATA, method);
}

export function isGatewayHandler(method: object): boolean {
  return Reflect.hasMetadata(GATEWAY_METADATA, method);
}

/** Whether a method is a route, or a handler of one of Nest's own transports. */
export function isHandler(method: object): boolean {
  return isRoute(method) || isGatewayHandler(method) || OTHER_METADATA.some((key) => Reflect.hasMetadata(key, method));
}
