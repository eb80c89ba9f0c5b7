import { html, nothing, type TemplateResult } from 'lit-html';
import { keyed } from 'lit-html/directives/keyed.js';
import { text } from '../texts/index.js';
import { untrusted } from './labels-and-links.js';

/** The target of an action. */
type Kind = 'lock' | 'task';

/** An action that waits for the user's confirmation. */
export interface Confirmation {
  readonly kind: Kind;
  /** The key of the lock, or the name of the task. */
  readonly name: string;
  readonly title: string;
  /** Shown above the consequences. */
  readonly details?: (now: number) => TemplateResult;
  readonly consequences: readonly string[];
  /** The label of the button that confirms. */
  readonly confirm: string;
  /** Runs the action, and returns the message for the user. If it throws, the dialog stays open and shows the error. */
  readonly act: () => Promise<string>;
}

let pending: Confirmation | undefined;
let busy = false;
let problem: string | undefined;
let outcome: (Pick<Confirmation, 'kind' | 'name'> & { readonly words: string }) | undefined;

const dialog = () => document.querySelector('dialog');

/** Shows the consequences of an action, and waits for confirmation. */
export function openDialog(about: Confirmation, redraw: () => void): void {
  pending = about;
  problem = undefined;
  outcome = undefined;
  redraw();
  dialog()?.showModal();
}

/** The outcome of the last action, if it applied to this lock or task. */
export function outcomeFor(kind: Kind, name: string): string | undefined {
  return outcome?.kind === kind && outcome.name === name ? outcome.words : undefined;
}

/** The dialog is part of every view, so that no change in the data closes it. */
export function dialogView(now: number, redraw: () => void): TemplateResult {
  // Keyed, so that a selection in one dialog doesn't carry over to the next.
  const shown = pending ? keyed(pending, content(pending, now, redraw)) : nothing;
  return html`<dialog aria-labelledby="question">${shown}</dialog>`;
}

function content(confirmation: Confirmation, now: number, redraw: () => void): TemplateResult {
  return html`
    <h2 id="question">${confirmation.title}</h2>
    <p class="key">${untrusted(confirmation.name)}</p>
    ${confirmation.details?.(now)}
    <ul>
      ${confirmation.consequences.map((consequence) => html`<li>${consequence}</li>`)}
    </ul>
    <p class="problem" role="alert">${problem}</p>
    <div class="buttons">
      <button type="button" autofocus @click=${() => dialog()?.close()}>${text.dialog.cancel}</button>
      <button type="button" class="danger" ?disabled=${busy} @click=${() => void confirm(confirmation, redraw)}>
        ${busy ? text.dialog.busy : confirmation.confirm}
      </button>
    </div>
  `;
}

async function confirm(confirmation: Confirmation, redraw: () => void): Promise<void> {
  if (busy) return;
  busy = true;
  problem = undefined;
  redraw();
  try {
    outcome = { kind: confirmation.kind, name: confirmation.name, words: await confirmation.act() };
    if (pending === confirmation) dialog()?.close();
  } catch (error) {
    const words = text.dialog.failed(error instanceof Error ? error.message : String(error));
    // The user may have closed the dialog in the meantime.
    if (pending === confirmation && dialog()?.open) problem = words;
    else outcome = { kind: confirmation.kind, name: confirmation.name, words };
  } finally {
    busy = false;
    redraw();
  }
}
