import type { Command } from 'commander';
import type { Finding } from '../doctor/run-checks.js';
import type { Status } from '../doctor/check.js';
import { EXIT } from '../errors.js';
import { findingText } from '../output/finding-text.js';
import { addCommand } from './command.js';

/** `doctor` checks whether a Redis is set up for locks. */
export function addDoctor(program: Command): void {
  addCommand(
    program,
    {
      usage: 'doctor',
      summary: 'check whether Redis is set up for locks',
      description:
        'Connects as your application does, and checks everything that locks need: permissions, scripts, ' +
        'messages, settings, clocks and the state of the servers. It writes only to its own keys, and deletes ' +
        'them afterwards.',
      examples: [
        'doctor --url redis://localhost:6379',
        'doctor --sentinel s1:26379,s2:26379,s3:26379 --master-name mymaster',
        'doctor --cluster a:7000,b:7000',
        'doctor --node redis://a,redis://b,redis://c --json',
      ],
      exits: ['No check failed; there may be warnings', 'A check failed'],
    },
    async ({ target, output }) => {
      const { closeSetup, openSetup } = await import('../doctor/setup.js');
      const { runChecks } = await import('../doctor/run-checks.js');
      const findings: Finding[] = [];
      const setup = await openSetup(target);
      try {
        for await (const finding of runChecks(setup)) {
          findings.push(finding);
          if (!output.isJson) process.stdout.write(findingText(finding, output, setup.servers.length > 1));
        }
      } finally {
        await closeSetup(setup);
      }
      const ok = findings.every(({ status }) => status !== 'FAIL');
      output.write({ ok, findings }, () => `\n${summary(findings)}`);
      return ok ? EXIT.ok : EXIT.finding;
    },
  );
}

function summary(findings: readonly Finding[]): string {
  const of = (status: Status): number => findings.filter((finding) => finding.status === status).length;
  return `${of('PASS')} passed, ${of('WARN')} warned, ${of('FAIL')} failed, ${of('SKIP')} skipped`;
}
