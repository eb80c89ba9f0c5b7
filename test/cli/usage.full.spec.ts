import { describe, expect, test } from '@jest/globals';
import { createProgram } from '../../libs/redis-lock/src/cli/program.js';
import { cli } from './support/cli.js';

const REDIS = ['--url', 'redis://127.0.0.1:1'];

describe('An invalid command line', () => {
  test.each<[args: string[], says: RegExp]>([
    [[], /^Usage: nestjs-redis-lock/],
    [['lsit', ...REDIS], /unknown command 'lsit'\n\(Did you mean list\?\)/],
    [['list', '--pattern', 'x', ...REDIS], /unknown option '--pattern'[^]*See: nestjs-redis-lock help list/],
    [[...REDIS, 'list'], /unknown option '--url'[^]*Flags follow the command/],
    [['inspect', ...REDIS], /missing required argument 'key'/],
    [['release', 'order:7', 'order:8', '--yes', ...REDIS], /too many arguments/],
    [['list'], /No Redis server specified\nPass --url redis:\/\/localhost:6379, or set REDIS_URL/],
    [['list', '--url', 'localhost:6379'], /--url is not a valid Redis URL\nUse redis:\/\/host:port/],
    [['list', '--url', 'redis://a', '--cluster', 'b:1'], /--url and --cluster cannot be used together/],
    [['list', '--sentinel', 'a:1'], /--sentinel and --master-name must be used together/],
    [
      ['list', '--cluster', 'redis://:hunter2@a'],
      /--cluster must be a list of addresses\nUse --cluster host:port,host:port/,
    ],
    [['list', '--node', 'redis://a,redis://b'], /odd number/],
    [['list', '--limit', '0', ...REDIS], /--limit must be a positive integer/],
    [['list', '--timeout', 'soon', ...REDIS], /"--timeout" must be a duration.*\(got 'soon'\)/],
    [['list', '--prefix', 'a b', ...REDIS], /"--prefix" must be a name of .*\(got 'a b'\)/],
    [['list', '--tls-ca', '/nowhere.pem', ...REDIS], /--tls-ca can't be read/],
    [['watch', ...REDIS], /A live table needs a terminal\nPass --json, or use list/],
    [['completion', 'tcsh'], /Unsupported shell\nUse bash, zsh, fish/],
  ])('exits with 2 and shows the correct usage: %j', async (args, says) => {
    const { code, stdout, stderr } = await cli(args);
    expect(stderr).toMatch(says);
    expect(stderr).not.toContain('hunter2');
    expect(stdout).toBe('');
    expect(code).toBe(2);
  });

  test.each([
    [['list', '--password=hunter2']],
    [['list', '--password', 'hunter2']],
    [['list', '--url', 'redis://:hunter2@127.0.0.1:1']],
    [['list', '--url', 'redis://:hunter2@127.0.0.1:1/x#y']],
    [['list', '--url', 'hunter2']],
    [['redis://:hunter2@redis.internal']],
    [['ops:hunter2@redis.internal']],
    [['list', '-ahunter2']],
    [['doctor', 'REDIS_PASSWORD=hunter2']],
    [['tasks', 'pause', 'report', 'two\nlines', 'hunter2']],
    [['list', '--timeout', 'redis://:hunter2@redis.internal', ...REDIS]],
    [['list', '--prefix', 'redis://:hunter2@redis.internal', ...REDIS]],
    [['inspect', 'redis://:hunter2@redis.internal', ...REDIS]],
    [['doctor', '--user', 'redis://:hunter2@redis.internal', ...REDIS]],
  ])('exits with 2 and does not print the password: %j', async (args) => {
    const { code, stdout, stderr } = await cli(args);
    expect(stderr).toMatch(/^error: ./);
    expect(stdout + stderr).not.toContain('hunter2');
    expect(code).toBe(2);
  });
});

test('The command line exits with 2 if Redis is unreachable', async () => {
  const { code, stderr } = await cli(['list', ...REDIS]);
  expect(stderr).toMatch(/^error: Redis is unreachable \(connect ECONNREFUSED 127\.0\.0\.1:1\)/);
  expect(code).toBe(2);
});

describe('The help', () => {
  test.each(createProgram().commands.map((command) => command.name()))(
    'of %s has examples and exit codes',
    async (name) => {
      const { code, stdout } = await cli(['help', name]);
      expect(stdout).toContain(`Usage: nestjs-redis-lock ${name}`);
      expect(stdout).toContain(`\nExamples:\n  $ nestjs-redis-lock ${name}`);
      expect(stdout).toMatch(/\nExit codes:\n {2}0 {2}[^]*\n {2}2 {2}/);
      expect(code).toBe(0);
    },
  );
});
