import { emitKeypressEvents } from 'node:readline';

const ENTER_FULL_SCREEN = '\x1b[?1049h\x1b[?25l';
const LEAVE_FULL_SCREEN = '\x1b[?25h\x1b[?1049l';
const TOP = '\x1b[H';
const CLEAR_LINE = '\x1b[K';
const CLEAR_BELOW = '\x1b[J';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** A full-screen terminal view. It restores the previous contents when it's disposed or the program exits. */
export class Screen {
  /** Resolves when the user or the system ends the program. */
  readonly closed: Promise<void>;
  private close!: () => void;
  private readonly restore = (): void => void process.stdout.write(LEAVE_FULL_SCREEN);

  /** @param onKey receives the name of each pressed key, except for those that quit */
  constructor(private readonly onKey: (key: string) => void) {
    this.closed = new Promise((resolve) => (this.close = resolve));
    process.stdout.write(ENTER_FULL_SCREEN);
    process.once('exit', this.restore);
    for (const signal of SIGNALS) process.once(signal, this.close);
    emitKeypressEvents(process.stdin);
    process.stdin.setRawMode(true);
    process.stdin.on('keypress', this.onKeypress);
    process.stdin.once('end', this.close);
    process.stdin.resume();
  }

  /** Shows as many lines as fit. Each overwrites the previous one, which avoids flicker. */
  draw(text: string): void {
    const lines = text.split('\n').slice(0, process.stdout.rows || 24);
    process.stdout.write(TOP + lines.map((line) => line + CLEAR_LINE).join('\r\n') + CLEAR_BELOW);
  }

  [Symbol.dispose](): void {
    process.off('exit', this.restore);
    for (const signal of SIGNALS) process.off(signal, this.close);
    process.stdin.off('keypress', this.onKeypress);
    process.stdin.setRawMode(false);
    process.stdin.pause();
    this.restore();
  }

  private readonly onKeypress = (
    _: string | undefined,
    key: { readonly name?: string; readonly ctrl?: boolean },
  ): void => {
    if (key.name === 'q' || (key.ctrl && (key.name === 'c' || key.name === 'd'))) this.close();
    else if (key.name !== undefined) this.onKey(key.name);
  };
}
