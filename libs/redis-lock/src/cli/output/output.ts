import pc from 'picocolors';
import { printableJson } from './printable.js';

/** Colours, or functions that return their text as it is. */
export type Colors = ReturnType<typeof pc.createColors>;

/** The values of the output flags. */
export interface OutputFlags {
  readonly json?: boolean;
  /** False after `--no-color`. */
  readonly color?: boolean;
}

/** Prints a command's result, as text or as JSON. */
export class Output {
  readonly colors: Colors;
  readonly isJson: boolean;

  constructor({ json = false, color = true }: OutputFlags) {
    this.isJson = json;
    const isTerminal = Boolean(process.stdout.isTTY);
    this.colors = pc.createColors(color && isTerminal && !process.env['NO_COLOR']);
  }

  /** The terminal's width in characters; undefined without a terminal, where lines have no limit. */
  get width(): number | undefined {
    return process.stdout.isTTY ? process.stdout.columns || 80 : undefined;
  }

  /** Writes the value as JSON, or else the lines that `text` returns. */
  write(value: unknown, text: () => string): void {
    process.stdout.write(`${this.isJson ? printableJson(value) : text()}\n`);
  }
}
