/**
 * @typedef {object} Version the task as one release of the application defines it; times are in ms
 * @property {'cron' | 'interval'} kind
 * @property {number} period
 * @property {number} lateMs how long a call waits in a queue of the application after its job has fired
 * @property {{ minHold?: number, catchUp?: number, attempts?: number }} options
 *
 * @typedef {object} Step a change that is made once the previous step has settled
 * @property {'deploy' | 'delete' | 'delete and remove' | 'all down'} kind
 * @property {number} version the index of the version that is deployed after the step
 * @property {number} nodeMs the delay between one node and the next
 * @property {number} pauseMs how long the task is paused from the start of the step
 * @property {number} ms the duration of the whole step
 *
 * @typedef {object} DeploymentPlan
 * @property {Version[]} versions the nodes begin with the first
 * @property {Step[]} steps
 * @property {number} workMs how long a run takes at most
 * @property {number} throws the fraction of runs that throw
 */

/** Longer than a missed tick takes to be reported, in ms. */
const CALM_MS = 150_000;

/**
 * Plans a series of deployments that change a task. With three versions and six steps, most plans include a rollback.
 *
 * @param {() => number} random
 * @param {number} nodes
 * @returns {DeploymentPlan}
 */
export function deploymentPlanOf(random, nodes) {
  /** @template T @param {readonly T[]} values */
  const oneOf = (values) => /** @type {T} */ (values[Math.floor(random() * values.length)]);
  const versions = Array.from({ length: 3 }, () => {
    const kind = oneOf(/** @type {const} */ (['cron', 'cron', 'interval']));
    const period = oneOf([20_000, 50_000, 180_000, 420_000]);
    const minHold = oneOf([undefined, undefined, undefined, period / 2, period, 2.5 * period]);
    const recovery = kind === 'cron' ? oneOf([undefined, undefined, { attempts: 2 }, { catchUp: 600_000 }]) : undefined;
    const lateMs = kind === 'cron' && !recovery && period > 100_000 ? oneOf([0, 20_000, 62_000, 90_000]) : 0;
    return { kind, period, lateMs, options: { minHold, ...recovery } };
  });
  let version = 0;
  let isDeleted = false;
  const steps = Array.from({ length: 6 }, (_, index) => {
    const canDelete = versions[version]?.kind === 'cron';
    const others = /** @type {const} */ (['all down', ...(canDelete ? ['delete', 'delete and remove'] : [])]);
    const kind = /** @type {Step['kind']} */ (index === 0 || isDeleted || random() < 0.7 ? 'deploy' : oneOf(others));
    isDeleted = kind.startsWith('delete');
    if (kind === 'deploy' && index > 0) version = Math.floor(random() * versions.length);
    const period = versions[version]?.period ?? 0;
    const nodeMs = random() * oneOf([1_000, 30_000, 200_000]);
    const ms = 2 * nodes * nodeMs + (2 + random()) * period + CALM_MS;
    return { kind, version, nodeMs, pauseMs: oneOf([0, 0, 0, 1.5 * period]), ms };
  });
  return { versions, steps, workMs: oneOf([5, 1_000, 30_000]), throws: oneOf([0, 0, 0.3]) };
}
