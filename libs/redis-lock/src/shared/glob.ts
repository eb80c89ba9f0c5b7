/**
 * Whether a text looks like a pattern, in which `*` stands for any text and `?` for one character. The time grows with
 * the product of both lengths at most, whatever the pattern is.
 */
export function matchesGlob(text: string, pattern: string): boolean {
  const [chars, wanted] = [Array.from(text), Array.from(pattern)];
  let [at, next] = [0, 0];
  // Where the last `*` was, and how far the text had been read there.
  let [star, mark] = [-1, 0];
  while (at < chars.length) {
    if (wanted[next] === '*') {
      [star, mark] = [next++, at];
    } else if (wanted[next] === '?' || wanted[next] === chars[at]) {
      at++;
      next++;
    } else if (star >= 0) {
      next = star + 1;
      at = ++mark;
    } else {
      return false;
    }
  }
  return wanted.slice(next).every((char) => char === '*');
}

/** The longest part of a pattern without wildcards. Whatever looks like the pattern has it inside. */
export function longestLiteralOf(pattern: string): string {
  return pattern.split(/[*?]/).reduce((longest, part) => (part.length > longest.length ? part : longest), '');
}
