import { html, nothing, type TemplateResult } from 'lit-html';
import { keyed } from 'lit-html/directives/keyed.js';
import { ActionError } from '../data/actions.js';
import type { Outdating } from '../data/outdating.js';
import type { PageState } from '../data/page-state.js';
import { text } from '../texts/index.js';
import { problemText, untrusted } from './labels-and-links.js';
import type { Ui } from './ui.js';

/** The target of an action. */
type Kind = 'lock' | 'task';

/** An action that waits for the user's confirmation. */
export interface Confirmation {
  readonly kind: Kind;
  /** The key of the lock, or the name of the task. */
  readonly name: string;
  readonly title: string;
  /** Shown above the consequences. */
  readonly details?: (ui: Ui) => TemplateResult;
  /** A function, if they depend on what happens while the dialog is open. */
  readonly consequences: readonly string[] | (() => readonly string[]);
  /** The label of the button that confirms. */
  readonly confirm: string;
  /**
   * Runs the action, and returns the message for the user. If the action is refused, the dialog stays open and shows the
   * error.
   */
  readonly act: (signal: AbortSignal) => Promise<string>;
  /** For how long the message is shown. */
  readonly lasts: Outdating;
}

/** The message about the last action. */
interface Outcome extends Pick<Confirmation, 'kind' | 'name'> {
  readonly words: string;
  /** Absent if the outcome is unknown, which stays true. */
  readonly isOutdated?: ReturnType<Outdating>;
}

let pending: Confirmation | undefined;
/** Aborts the action that is under way, if there is one. */
let acting: AbortController | undefined;
let problem: string | undefined;
let outcome: Outcome | undefined;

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

/** Forgets the outcome if it's outdated. Call it for every frame, so that it can't come back with a later change. */
export function reviewOutcome(state: PageState): void {
  if (outcome?.isOutdated?.(state)) forgetOutcome();
}

export function forgetOutcome(): void {
  outcome = undefined;
}

/** The dialog is part of every view, so that no change in the data closes it. */
export function dialogView(ui: Ui): TemplateResult {
  // Keyed, so that a selection in one dialog doesn't carry over to the next.
  const shown = pending ? keyed(pending, content(pending, ui)) : nothing;
  return html`<dialog aria-labelledby="question" @close=${() => acting?.abort()}>${shown}</dialog>`;
}

function content(confirmation: Confirmation, ui: Ui): TemplateResult {
  const { consequences } = confirmation;
  const current = typeof consequences === 'function' ? consequences() : consequences;
  return html`
    <h2 id="question">${confirmation.title}</h2>
    <p class="key">${untrusted(confirmation.name)}</p>
    ${confirmation.details?.(ui)}
    <ul>
      ${current.map((consequence) => html`<li>${consequence}</li>`)}
    </ul>
    <p class="problem" role="alert">${problem}</p>
    <div class="buttons">
      <button type="button" autofocus @click=${() => dialog()?.close()}>${text.dialog.cancel}</button>
      <button
        type="button"
        class="danger"
        ?disabled=${acting !== undefined}
        @click=${() => void confirm(confirmation, ui)}
      >
        ${acting ? text.dialog.busy : confirmation.confirm}
      </button>
    </div>
  `;
}

async function confirm(confirmation: Confirmation, { state, redraw }: Ui): Promise<void> {
  if (acting) return;
  const { kind, name, act, lasts } = confirmation;
  const target = { kind, name, isOutdated: lasts(state) };
  acting = new AbortController();
  problem = undefined;
  redraw();
  try {
    outcome = { ...target, words: await act(acting.signal) };
  } catch (error) {
    const failure = error instanceof ActionError ? error : new ActionError(false, { message: String(error) });
    const reason = failure.problem ? problemText(failure.problem) : '';
    // The dialog closes, so that the user can check the target.
    if (failure.mayTakeEffect)
      outcome = { kind, name, words: text.dialog.unknown[kind] + (reason && text.dialog.reason(reason)) };
    else problem = text.dialog.failed(reason);
  }
  acting = undefined;
  if (problem === undefined) dialog()?.close();
  redraw();
}
