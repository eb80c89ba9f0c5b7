import type { Command } from 'commander';
import type { Support } from '../conformance/examine.js';
import { EXIT } from '../failures.js';
import { findingText } from '../output/finding-text.js';
import { addCommand } from './command.js';

/** `conformance` checks what a server that speaks Redis' protocol can do for locks. */
export function addConformance(program: Command): void {
  addCommand(
    program,
    {
      usage: 'conformance',
      summary: 'check which features any Redis-like server supports',
      description:
        'Runs the lock protocol using only the published scripts, and reports which features the server ' +
        'supports. Works with Redis, Valkey and compatible servers. It writes only to its own keys, and deletes ' +
        'them afterwards.',
      examples: [
        'conformance --url redis://localhost:6379',
        'conformance --cluster a:7000,b:7000',
        'conformance --url rediss://user@redis.example.com:6380 --json',
      ],
      exits: ['The server supports every feature', 'A feature is not supported'],
    },
    async ({ target, output }) => {
      const { openServers } = await import('../conformance/servers.js');
      const { findingOf, tryFeature } = await import('../conformance/examine.js');
      const { FEATURES } = await import('../conformance/features/index.js');
      const { readProtocol } = await import('../conformance/published-scripts.js');
      const { version, scripts } = readProtocol();
      const { all, close } = await openServers(target);
      const tried: (Support & { readonly server: string })[] = [];
      const say = (text: string): void => void (output.isJson || process.stdout.write(text));
      try {
        for (const { name, about, masters } of all) {
          say(`Protocol ${version} on ${about} at ${name}\n`);
          // All at once, because some rules are about what happens seconds later.
          const trials = FEATURES.map(async (feature) => tryFeature(feature, masters, target.prefix, scripts));
          for (const trial of trials) {
            const support = await trial;
            tried.push({ server: name, ...support });
            say(findingText(findingOf(support), output, false));
          }
        }
      } finally {
        await close();
      }
      const possible = tried.filter(({ supported }) => supported !== undefined);
      const supported = possible.filter((each) => each.supported);
      const ok = supported.length === possible.length;
      const servers = all.map(({ name, about }) => ({ name, about }));
      output.write(
        { ok, protocol: version, servers, features: tried },
        () => `\n${supported.length} of ${possible.length} features are supported`,
      );
      return ok ? EXIT.ok : EXIT.finding;
    },
  );
}
