import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { root, run } from '../../testkit/run.mjs';
import { setUpLibrary } from '../setup/build.mjs';
import type { Project } from './project.ts';

/** The working tree in the two forms that users install: a tarball and a git URL. */
export class Sources {
  unpacked;
  tarball: string;
  gitUrl: string;

  constructor(folder: string, tarball: string, gitUrl: string) {
    this.unpacked = join(folder, 'package');
    this.tarball = tarball;
    this.gitUrl = gitUrl;
  }

  /** @param folder an empty folder for the tarball and the git repository */
  static async make(folder: string) {
    await setUpLibrary();
    const name = await run('npm', ['pack', '--silent', '--ignore-scripts', '--pack-destination', folder]);
    const tarball = join(folder, name.trim());
    await run('tar', ['-xzf', tarball, '-C', folder]);

    // Snapshot the working tree in a separate repository, to include uncommitted changes.
    const repository = join(folder, 'repository.git');
    await run('git', ['init', '--bare', repository]);
    const git = ['--git-dir', repository, '--work-tree', root, '-c', 'user.name=matrix', '-c', 'user.email='];
    await run('git', [...git, 'add', '--all']);
    await run('git', [...git, 'commit', '--no-gpg-sign', '--message=snapshot']);
    const commit = (await run('git', [...git, 'rev-parse', 'HEAD'])).trim();
    return new Sources(folder, tarball, `git+${pathToFileURL(repository).href}#${commit}`);
  }

  /**
   * Adds the package to a project, as the manual says.
   *
   * @param how `pnpm`: the pnpm version to use
   * @throws unless the installed files match the tarball.
   */
  async install({ git, pnpm }: { git?: boolean; pnpm?: string }, project: Project) {
    const source = git ? this.gitUrl : this.tarball;
    if (pnpm) {
      project.write('pnpm-workspace.yaml', { allowBuilds: { [`nestjs-redis-lock@${source}`]: true } });
      await project.run('npx', ['--yes', `pnpm@${pnpm}`, 'add', source], { NODE_ENV: 'production' });
    } else {
      // Install the project's own dependencies first, as in an existing app.
      await project.npmInstall();
      await project.npmInstall(source);
    }
    await project.run('diff', ['-rq', '-x', 'node_modules', this.unpacked, 'node_modules/nestjs-redis-lock/']);
  }
}
