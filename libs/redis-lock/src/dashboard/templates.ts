// The page imports this file too; see frames.ts.

const PLACEHOLDER = '<>';

/** Whether a key may belong to a template, as `cart:7:checkout` does to `cart:<>:checkout`. */
export function fitsTemplate(key: string, template: string): boolean {
  const [first = '', ...between] = template.split(PLACEHOLDER);
  const last = between.pop();
  if (last === undefined) return key === template;
  if (!key.startsWith(first) || !key.endsWith(last)) return false;
  // Values have their colons escaped, except in a plain string, whose template is its name and one placeholder.
  const mayBePlain = between.length === 0 && last === '';
  if (!mayBePlain && key.split(':').length !== template.split(':').length) return false;
  let end = first.length;
  for (const literal of between) {
    const start = key.indexOf(literal, end + 1);
    if (start < 0) return false;
    end = start + literal.length;
  }
  return end < key.length - last.length;
}

/** The template that says most about a key. The store knows only keys, so `guess` applies if no better one fits. */
export function closestTemplate(key: string, templates: readonly string[], guess: string): string {
  const literals = (template: string): number => template.replaceAll(PLACEHOLDER, '').length;
  return templates
    .filter((template) => fitsTemplate(key, template))
    .reduce((best, template) => (literals(template) > literals(best) ? template : best), guess);
}
