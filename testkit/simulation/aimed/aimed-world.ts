import { FENCE } from '../key-state.ts';
import { World, type Node } from '../world/world.ts';
import { AimedFaults } from './aimed-faults.ts';
import { HoldingRules } from './holding-rules.ts';

/** A world in which faults are aimed at the commands of a call, and operators force releases. */
export class AimedWorld extends World {
  rules = new HoldingRules(this);

  constructor(...args: ConstructorParameters<typeof World>) {
    super(...args);
    const faults = new AimedFaults(this, this.plan.aimed?.volleys ?? []);
    const hasLimits = this.plan.operations.includes('batch') || this.plan.topology === 'redlock';
    const limits = hasLimits ? this.freeKeys.aftermath.limits : undefined;
    this.network.onLost = (server, message) => limits?.lose(server, message);
    this.network.onStep = (step, line, command) => {
      const { name, args: commandArgs } = command;
      if (!name.startsWith('eval')) return;
      const [first, , key] = commandArgs.map(String);
      const script = this.library.scripts.get(name === 'eval' ? `${first}` : line.server.sourceOf(`${first}`)) ?? '';
      // A claim is an acquisition with the same arguments, and a finish ends a lock.
      const known = script === 'claim' ? 'acquire' : script;
      if (step === 'run') limits?.see(line, known, command);
      if (step !== 'run')
        faults.see(step, line, name === 'eval' ? name : known.replace('finish', 'finish-release'), commandArgs);
      // A forced release takes whatever was granted before it runs, however long ago it was sent.
      else if (script.endsWith('force')) this.ledger.force(`${key}`.slice(6, -1), Number(line.server.data.GET(FENCE)));
      else if (this.plan.topology === 'redlock' && /renew|batch/.test(script))
        this.rules.renews(line.server, commandArgs.map(String));
    };
  }

  override begin(node: Node) {
    this.rules.watch(node);
    super.begin(node);
  }

  override async closeNode(node: Node) {
    await super.closeNode(node);
    this.rules.closed(node);
    this.freeKeys.aftermath.closed(node);
  }

  /** Lets an operator force the release of a key, from any process. */
  force(key: string) {
    const node = this.nodes[Math.floor(this.random() * this.nodes.length)];
    if (!node) return;
    this.visit(node, 'an operator', async ({ client }) => {
      if (this.store) this.ledger.force(key, Reflect.get(this.store, 'tokens').highest);
      await client.forceRelease(key);
    });
  }
}
