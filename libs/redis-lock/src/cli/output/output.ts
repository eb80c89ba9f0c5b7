import { styleText } from 'node:util';
import { printableJson } from './printable.js';

/** Gives a text a colour or weight, or returns it as it is. */
export type Style = (format: 'bold' | 'dim' | 'green' | 'yellow' | 'red', text: string) => string;

/** The values of the output flags. */
export interface OutputFlags {
  readonly json?: boolean;
  /** False after `--no-color`. */
  readonly color?: boolean;
}

/** Prints a command's result, as text or as JSON. */
export class Output {
  readonly style: Style;
  readonly isJson: boolean;

  constructor({ json = false, color = true }: OutputFlags) {
    this.isJson = json;
    this.style = color && process.stdout.isTTY && !process.env['NO_COLOR'] ? styleText : (_, text): string => text;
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
