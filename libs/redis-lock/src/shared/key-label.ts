/** A UUID, a longer word with a digit in it, or a number or date. */
const VALUE =
  /(?<![a-z0-9])(?:[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|(?=[a-z]*\d)[a-z0-9]{8,}|\d+(?:[-._]\d+)*)(?![a-z0-9])/gi;

/** A fast path for keys whose only number is at the end, such as `order:7`. {@link VALUE} is slower. */
const LAST = /^(\D*[^\da-z])\d+$/i;

/**
 * Returns a key without its values, for keys whose template is unknown because they were passed as plain strings:
 * `order:7` becomes `order:<>`. Every lock needs this, so it must be fast.
 */
export function stripKeyValues(key: string): string {
  if (!hasDigit(key)) return key;
  const start = LAST.exec(key)?.[1];
  return start === undefined ? key.replace(VALUE, '<>') : `${start}<>`;
}

function hasDigit(key: string): boolean {
  for (let at = 0; at < key.length; at++) {
    const code = key.charCodeAt(at);
    if (code >= 48 && code <= 57) return true;
  }
  return false;
}
