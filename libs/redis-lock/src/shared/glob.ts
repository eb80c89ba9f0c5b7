/**
 * Whether a text matches a pattern, in which `*` stands for any text and `?` for one character. The time is at most
 * proportional to the product of both lengths, for any pattern.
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

/** Returns the longest part of a pattern without wildcards. Every match contains this part. */
export function longestLiteralOf(pattern: string): string {
  return pattern.split(/[*?]/).reduce((longest, part) => (part.length > longest.length ? part : longest), '');
}
