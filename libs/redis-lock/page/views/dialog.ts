import { html, nothing, type TemplateResult } from 'lit-html';
import { keyed } from 'lit-html/directives/keyed.js';
import { printable } from '../../src/shared/printable.js';
import { UnknownOutcome } from '../data/actions.js';
import type { PageState } from '../data/page-state.js';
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
  /**
   * Runs the action, and returns the message for the user. If the action is refused, the dialog stays open and shows the
   * error.
   */
  readonly act: (signal: AbortSignal) => Promise<string>;
  /** Whether the message of a successful action no longer describes its target. */
  readonly isOutdated?: (state: PageState) => boolean;
}

let pending: Confirmation | undefined;
/** Aborts the action that is under way, if there is one. */
let acting: AbortController | undefined;
let problem: string | undefined;
let outcome: (Pick<Confirmation, 'kind' | 'name' | 'isOutdated'> & { readonly words: string }) | undefined;

const dialog = () => document.querySelector('dialog');

/** Shows the consequences of an action, and waits for confirmation. */
export function openDialog(about: Confirmation, redraw: () => void): void {
  pending = about;
  problem = undefined;
  outcome = undefined;
  redraw();
  dialog()?.showModal();
}

/** The outcome of the last action, if it applied to this lock or task and is still true. */
export function outcomeFor(kind: Kind, name: string, state: PageState): string | undefined {
  return outcome?.kind === kind && outcome.name === name && !outcome.isOutdated?.(state) ? outcome.words : undefined;
}

/** The dialog is part of every view, so that no change in the data closes it. */
export function dialogView(now: number, redraw: () => void): TemplateResult {
  // Keyed, so that a selection in one dialog doesn't carry over to the next.
  const shown = pending ? keyed(pending, content(pending, now, redraw)) : nothing;
  return html`<dialog aria-labelledby="question" @close=${() => acting?.abort()}>${shown}</dialog>`;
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
      <button
        type="button"
        class="danger"
        ?disabled=${acting !== undefined}
        @click=${() => void confirm(confirmation, redraw)}
      >
        ${acting ? text.dialog.busy : confirmation.confirm}
      </button>
    </div>
  `;
}

async function confirm(confirmation: Confirmation, redraw: () => void): Promise<void> {
  if (acting) return;
  const { kind, name, act, isOutdated } = confirmation;
  acting = new AbortController();
  problem = undefined;
  redraw();
  try {
    outcome = { kind, name, isOutdated, words: await act(acting.signal) };
  } catch (error) {
    // The dialog closes, so that the user can check the target.
    if (error instanceof UnknownOutcome) outcome = { kind, name, words: text.dialog.unknown[kind] + reasonOf(error) };
    else problem = text.dialog.failed(error instanceof Error ? error.message : String(error));
  }
  acting = undefined;
  if (problem === undefined) dialog()?.close();
  redraw();
}

const reasonOf = ({ message }: Error): string => message && text.dialog.reason(printable(message));
