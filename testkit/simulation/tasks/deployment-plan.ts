/** The task as one release of the application defines it; times are in ms. */
export interface Version {
  kind: 'cron' | 'interval';
  period: number;
  /** How long a call waits in a queue of the application after its job has fired. */
  lateMs: number;
  options: { minHold?: number; catchUp?: number; attempts?: number };
}

/** A change that is made once the previous step has settled. */
interface Step {
  kind: 'deploy' | 'delete' | 'delete and remove' | 'all down';
  /** The index of the version that is deployed after the step. */
  version: number;
  /** The delay between one node and the next. */
  nodeMs: number;
  /** How long the task is paused from the start of the step. */
  pauseMs: number;
  /** The duration of the whole step. */
  ms: number;
}

export interface DeploymentPlan {
  /** The nodes begin with the first. */
  versions: Version[];
  steps: Step[];
  /** How long a run takes at most. */
  workMs: number;
  /** The fraction of runs that throw. */
  throws: number;
}

/** Longer than a missed tick takes to be reported, in ms. */
const CALM_MS = 150_000;

/**
 * Plans a series of deployments that change a task. With three versions and six steps, most plans include a rollback.
 */
export function deploymentPlanOf(random: () => number, nodes: number): DeploymentPlan {
  const oneOf = <T>(values: readonly T[]) => values[Math.floor(random() * values.length)] as T;
  const versions = Array.from({ length: 3 }, () => {
    const kind = oneOf(['cron', 'cron', 'interval'] as const);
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
    const others = ['all down', ...(canDelete ? ['delete', 'delete and remove'] : [])] as const;
    const kind = (index === 0 || isDeleted || random() < 0.7 ? 'deploy' : oneOf(others)) as Step['kind'];
    isDeleted = kind.startsWith('delete');
    if (kind === 'deploy' && index > 0) version = Math.floor(random() * versions.length);
    const period = versions[version]?.period ?? 0;
    const nodeMs = random() * oneOf([1_000, 30_000, 200_000]);
    const ms = 2 * nodes * nodeMs + (2 + random()) * period + CALM_MS;
    return { kind, version, nodeMs, pauseMs: oneOf([0, 0, 0, 1.5 * period]), ms };
  });
  return { versions, steps, workMs: oneOf([5, 1_000, 30_000]), throws: oneOf([0, 0, 0.3]) };
}
