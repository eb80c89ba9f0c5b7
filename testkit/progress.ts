import { Presets, SingleBar } from 'cli-progress';

/** Shows a progress bar on a terminal, and plain lines elsewhere. Writes to stderr, since stdout is for results. */
export class Progress {
  #label = '';
  #total;
  #done = 0;
  #bar = new SingleBar(
    { format: '{bar} {percentage} % {label}', barsize: 30, clearOnComplete: true, stream: process.stderr },
    Presets.shades_classic,
  );

  /** @param total how many steps there are */
  constructor(total: number) {
    this.#total = total;
    this.#bar.start(total, 0, { label: '' });
  }

  /** @param label describes the current step */
  begin(label: string) {
    if (label !== this.#label && !process.stderr.isTTY) process.stderr.write(`${label} …\n`);
    this.#label = label;
    this.#bar.update({ label });
  }

  /** @param text stays above the bar */
  tell(text: string) {
    this.#bar.stop();
    process.stderr.write(`${text}\n`);
    this.#bar.start(this.#total, this.#done, { label: this.#label });
  }

  /** Marks the current step as done. */
  step() {
    this.#done++;
    this.#bar.increment();
  }

  /** Clears the bar. */
  end() {
    this.#bar.stop();
  }
}
