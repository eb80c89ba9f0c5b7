import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Janitor } from '../../../testkit/janitor.mjs';
import { root, run } from '../../../testkit/run.mjs';
import { Checkout } from './checkout.js';

const CACHE = join(root, 'node_modules/.cache/releases');

/** A commit of this repository, by its full hash. */
export class BuiltCommit extends Checkout {
  constructor(readonly commit: string) {
    super(commit.slice(0, 7), join(CACHE, commit));
  }

  /** The first process that needs a commit builds it, and the others wait. */
  async build(): Promise<void> {
    const janitor = new Janitor();
    try {
      const program = fileURLToPath(new URL('build.mjs', import.meta.url));
      await run(process.execPath, [program, this.folder, this.commit], { janitor });
    } finally {
      await janitor.finish();
    }
  }
}
