import { spawnSync } from 'node:child_process';
import { expect, test } from '@jest/globals';
import { createProgram } from '../../libs/redis-lock/src/cli/program.js';
import { describeIf } from '../support/servers/redis.js';
import { cli } from './support/cli.js';

const has = (shell: string): boolean => spawnSync(shell, ['--version']).status === 0;

describeIf(has('bash'), 'bash')('Completion for bash', () => {
  async function complete(...words: readonly string[]): Promise<string[]> {
    const { stdout: script } = await cli(['completion', 'bash']);
    const typed = `COMP_WORDS=(nestjs-redis-lock ${words.map((word) => `'${word}'`).join(' ')}); COMP_CWORD=${words.length}`;
    const all = `${script}\n${typed}; _nestjs_redis_lock; printf '%s\\n' "\${COMPREPLY[@]}"`;
    const { stdout, stderr } = spawnSync('bash', ['--norc', '-c', all], { encoding: 'utf8' });
    expect(stderr).toBe('');
    return stdout.trim().split('\n');
  }

  test('completes every command', async () => {
    const names = createProgram().commands.map((command) => command.name());
    expect(await complete('')).toEqual([...names, 'help']);
    expect(await complete('ins')).toEqual(['inspect']);
  });

  test('completes the flags of a command', async () => {
    expect(await complete('release', '--y')).toEqual(['--yes']);
    expect(await complete('list', '--tls-c')).toEqual(['--tls-ca', '--tls-cert']);
  });

  test('completes the subcommands of tasks, and their flags', async () => {
    expect(await complete('tasks', 'r')).toEqual(['run', 'resume', 'remove']);
    expect(await complete('tasks', 'run', 'report', '--ti')).toEqual(['--tick', '--timeout']);
    expect(await complete('tasks', 'pause', 'report', '--un')).toEqual(['--until']);
    expect(await complete('tasks', 'report', '--ti')).toEqual(['--timeout']);
  });
});

describeIf(has('zsh'), 'zsh')('Completion for zsh', () => {
  test('is a script that zsh accepts', async () => {
    const { stdout } = await cli(['completion', 'zsh']);
    expect(spawnSync('zsh', ['-n'], { input: stdout, encoding: 'utf8' })).toMatchObject({ status: 0, stderr: '' });
  });
});

describeIf(has('fish'), 'fish')('Completion for fish', () => {
  test('is a script that fish accepts', async () => {
    const { stdout } = await cli(['completion', 'fish']);
    // fish takes Node's standard input, which is a socket, for a directory.
    expect(spawnSync('fish', ['--no-execute', '--command', stdout], { encoding: 'utf8' })).toMatchObject({
      status: 0,
      stderr: '',
    });
  });
});
