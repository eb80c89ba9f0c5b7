const MIN_WIDTH = 20;

/** Wraps a text at a width, between words where possible. */
export function wrap(text: string, width: number): string[] {
  const limit = Math.max(MIN_WIDTH, width);
  if (text.length <= limit) return [text];
  const space = text.lastIndexOf(' ', limit);
  const end = space > 0 ? space : limit;
  return [text.slice(0, end), ...wrap(text.slice(end).trimStart(), width)];
}
