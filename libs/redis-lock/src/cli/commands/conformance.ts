import type { Command } from 'commander';
import type { FeatureResult } from '../conformance/check-feature.js';
import { EXIT } from '../errors.js';
import { findingText } from '../output/finding-text.js';
import { addCommand } from './command.js';

/** `conformance` checks which lock features a Redis-compatible server supports. */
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
      const { checkFeature, toFinding } = await import('../conformance/check-feature.js');
      const { FEATURES } = await import('../conformance/features/index.js');
      const { readProtocol } = await import('../conformance/published-scripts.js');
      const { version, scripts } = readProtocol();
      const { all, close } = await openServers(target);
      const results: (FeatureResult & { readonly server: string })[] = [];
      const print = (text: string): void => void (output.isJson || process.stdout.write(text));
      try {
        for (const { name, about, masters } of all) {
          print(`Protocol ${version} on ${about} at ${name}\n`);
          // Features run concurrently, because some rules wait several seconds.
          const pending = FEATURES.map(async (feature) => checkFeature(feature, masters, target.prefix, scripts));
          for (const pendingResult of pending) {
            const result = await pendingResult;
            results.push({ server: name, ...result });
            print(findingText(toFinding(result), output, false));
          }
        }
      } finally {
        await close();
      }
      const applicable = results.filter(({ supported }) => supported !== undefined);
      const supported = applicable.filter((each) => each.supported);
      const ok = supported.length === applicable.length;
      const servers = all.map(({ name, about }) => ({ name, about }));
      output.write(
        { ok, protocol: version, servers, features: results },
        () => `\n${supported.length} of ${applicable.length} features are supported`,
      );
      return ok ? EXIT.ok : EXIT.finding;
    },
  );
}
