/** From `://` to the last `@`, because a password may contain any character, even one that a URL would escape. */
const IN_URL = /:\/\/[^]*@/g;

/** The same without a scheme, such as `ops:secret@host`. */
const IN_ADDRESS = /:[^\s/][^\s]*@/g;

/** A flag in quotes with its value: `'--password=secret'`, or `'-asecret'` as redis-cli reads it. */
const IN_FLAG = /'(--[^'=\s]+(?==)|-[a-z])[^\n]*'/gi;

/**
 * Masks anything in an error message that may be a misplaced password. Every error of the program passes through here,
 * so it errs on the side of hiding too much.
 */
export function withoutPasswords(text: string): string {
  return text.replace(IN_URL, '://***@').replace(IN_ADDRESS, ':***@').replace(IN_FLAG, "'$1'");
}
