/** A fenced block of a page. */
export interface CodeBlock {
  readonly page: string;
  /** The line of the page on which its code begins, from 1. */
  readonly line: number;
  readonly language: string;
  readonly code: string;
  /** The name in `<!-- prelude: name -->` right before it: `test/docs/preludes/<name>.ts`. */
  readonly prelude: string | undefined;
  /** The path in `<!-- file: path -->` right before it: it is that file below `test/docs`, and others may import it. */
  readonly file: string | undefined;
  /** The reason in `<!-- not run: reason -->` right before it: it is compiled only. */
  readonly notRun: string | undefined;
  /** The path in `<!-- run by: path -->` right before it: it needs more than a Redis, so only that spec runs it. */
  readonly runBy: string | undefined;
}

const FENCED_BLOCK = /(?<marks>(?:^<!-- [a-z ]+: [^\n]+ -->\n\n?)*)^```(?<language>\S*)[^\n]*\n(?<code>.*?)^```$/gmsu;
const MARK = /^<!-- (?<name>[a-z ]+): (?<value>[^\n]+) -->$/gmu;

export function codeBlocks(page: string, text: string): CodeBlock[] {
  return [...text.matchAll(FENCED_BLOCK)].map(({ 0: all, index, groups }) => {
    const { marks = '', language = '', code = '' } = groups ?? {};
    const codeAt = index + all.lastIndexOf(code, all.length - '```'.length);
    const marked = new Map([...marks.matchAll(MARK)].map(({ groups: mark }) => [mark?.['name'], mark?.['value']]));
    const line = text.slice(0, codeAt).split('\n').length;
    const [prelude, file, notRun, runBy] = ['prelude', 'file', 'not run', 'run by'].map((name) => marked.get(name));
    return { page, line, language, code, prelude, file, notRun, runBy };
  });
}

/** Every heading with what stands below it, up to the next heading of any level. */
export function sections(text: string): Map<string, string> {
  const found = new Map<string, string>();
  const fenced = codeBlocks('', text).map(({ code }) => code);
  // A `#` at the beginning of a line of code is no heading.
  let hidden = text;
  for (const code of fenced) hidden = hidden.replace(code, () => code.replaceAll('#', '\0'));
  for (const part of hidden.split(/^(?=#{1,6} )/mu)) {
    const [head = '', ...body] = part.replaceAll('\0', '#').split('\n');
    if (head.startsWith('#')) found.set(head.replace(/^#+ /u, ''), body.join('\n').trim());
  }
  return found;
}

/** The cells of the first table of a text. */
export function table(text: string): { head: string[]; rows: string[][] } {
  const lines = text.split('\n');
  const first = lines.findIndex((line) => line.startsWith('|'));
  const below = lines.slice(first);
  const end = below.findIndex((line) => !line.startsWith('|'));
  const [head = [], , ...rows] = below.slice(0, end < 0 ? below.length : end).map((row) =>
    row
      .split(/(?<!\\)\|/u)
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
  return { head, rows };
}

/** The same without its head. */
export function tableRows(text: string): string[][] {
  return table(text).rows;
}

/** Where the links and images of a page lead to, those in HTML too. */
export function links(text: string): string[] {
  const prose = text.replace(/^```.*?^```$/gmsu, '').replace(/`[^`\n]*`/gu, '');
  const found = prose.matchAll(/\[[^\]]*\]\((?<target>[^)\s]+)\)|\bsrc(?:set)?="(?<image>[^"]+)"/gu);
  return [...found].map(({ groups }) => groups?.['target'] ?? groups?.['image'] ?? '');
}

/** The anchors of a page's headings, as GitHub makes them. */
export function anchors(text: string): string[] {
  return [...sections(text).keys()].map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\s_-]/gu, '')
      .replaceAll(' ', '-'),
  );
}
