import 'reflect-metadata';
import { CONTROLLER_WATERMARK, METHOD_METADATA, PATH_METADATA } from '@nestjs/common/constants.js';

// None of the packages that set this metadata has to be installed.
const GATEWAY_METADATA = 'websockets:message_mapping';
const GATEWAY_CLASS_METADATA = 'websockets:is_gateway';
const OTHER_METADATA = ['microservices:pattern', 'graphql:resolver_type', 'graphql:resolve_property'];

/** Whether a method has the metadata of Nest's route decorators. */
export function isRoute(method: object): boolean {
  return Reflect.hasMetadata(PATH_METADATA, method) && Reflect.hasMetadata(METHOD_METADATA, method);
}

function isGatewayHandler(method: object): boolean {
  return Reflect.hasMetadata(GATEWAY_METADATA, method);
}

/** Whether a method looks like a route, and no gateway calls it. */
export function isRouteWithoutGateway(type: object, method: object): boolean {
  if (isHandler(method)) return isRoute(method) && !isGatewayHandler(method);
  // A method that is bound or wrapped on the instance has lost its metadata.
  return Reflect.hasMetadata(CONTROLLER_WATERMARK, type) && !Reflect.hasMetadata(GATEWAY_CLASS_METADATA, type);
}

/** Whether a method is a route, or a handler of one of Nest's own transports. */
export function isHandler(method: object): boolean {
  return isRoute(method) || isGatewayHandler(method) || OTHER_METADATA.some((key) => Reflect.hasMetadata(key, method));
}
