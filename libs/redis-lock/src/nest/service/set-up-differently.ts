import type { InstanceWrapper } from '@nestjs/core/injector/instance-wrapper.js';
import { identityOf } from '../../shared/identity.js';
import { isPlain } from '../../shared/type-guards.js';

/** How many levels of a provider's options are compared. They may be circular. */
const MAX_DEPTH = 4;

/**
 * Whether the instances of these providers are set up for different work: they have different classes, are built by hand
 * under different tokens, or get different plain data. A provider that is merely listed in two modules is none of these.
 */
export function areSetUpDifferently(providers: readonly InstanceWrapper[]): boolean {
  const byInstance = Map.groupBy(providers, ({ instance }) => identityOf(instance as object));
  const [first, ...others] = [...byInstance].map(([instance, aliases]) => {
    const wrapper = aliases.find(({ isNotMetatype }) => !isNotMetatype) ?? (aliases[0] as InstanceWrapper);
    const properties = wrapper.getPropertiesMetadata()?.map((each) => [each.key, each.wrapper.instance as unknown]);
    return {
      type: instance.constructor,
      token: wrapper.isNotMetatype && wrapper.token,
      parameters: wrapper.getCtorMetadata()?.map(({ instance: value }): unknown => value) ?? [],
      properties: Object.fromEntries(properties ?? []) as object,
    };
  });
  return others.some(
    ({ type, token, parameters, properties }) =>
      type !== first?.type ||
      token !== first.token ||
      hasOtherData(parameters, first.parameters) ||
      hasOtherData(properties, first.properties),
  );
}

/** Ignores what each registration may create anew, such as a callback or a client. */
function hasOtherData(one: unknown, other: unknown, depth = 0): boolean {
  if (Object.is(one, other) || !isData(one) || !isData(other)) return false;
  if (!isContainer(one) || !isContainer(other)) return true;
  const names = Object.keys({ ...one, ...other });
  return depth <= MAX_DEPTH && names.some((name) => hasOtherData(one[name], other[name], depth + 1));
}

function isContainer(value: unknown): value is Record<string, unknown> {
  return isPlain(value) || Array.isArray(value);
}

function isData(value: unknown): boolean {
  return isContainer(value) || (Object(value) !== value && typeof value !== 'symbol');
}
