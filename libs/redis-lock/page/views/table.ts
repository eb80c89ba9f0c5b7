import { html, nothing, type TemplateResult } from 'lit-html';

/** A column's heading, and the classes of that cell. */
export type Column = readonly [heading: string | TemplateResult, classes?: string];

/**
 * A table that is named by the element with the id `labelledBy`. One of the class `stacked` turns into a list on a narrow
 * screen, where browsers forget the roles of its elements unless they are written out.
 */
export function table(classes: string, labelledBy: string, columns: readonly Column[], rows: unknown): TemplateResult {
  return html`<table class=${classes} role="table" aria-labelledby=${labelledBy}>
    <thead role="rowgroup">
      <tr role="row">
        ${columns.map(([heading, own]) => html`<th scope="col" role="columnheader" class=${own ?? nothing}>${heading}</th>`)}
      </tr>
    </thead>
    <tbody role="rowgroup">
      ${rows}
    </tbody>
  </table>`;
}

/** A cell of a stacked table. On a narrow screen, it's a line with its own label, and left out if it's `nothing`. */
export function cell(label: Column[0], content: unknown, classes = ''): TemplateResult {
  return html`<td role="cell" class=${content === nothing ? 'empty' : classes}>
    <span class="label" aria-hidden="true">${label}</span>
    <div>${content === nothing ? '–' : content}</div>
  </td>`;
}
