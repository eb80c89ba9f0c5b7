import { hostname } from 'node:os';
import { LockArgumentError } from '../../shared/lock.errors.js';
import { time } from '../../shared/time.js';
import { LockKey } from '../key/lock-key.js';
import type { LockRunner } from '../running/lock-runner.js';
import { orNotObtained } from '../running/try-run.js';
import {
  resolveBy,
  resolvePauseOptions,
  resolveRunOptions,
  type PauseTaskOptions,
  type ResumeTaskOptions,
  type RunTaskOptions,
} from './control-options.js';
import { namesIn, TASK_KEYS, TASK_PREFIX, taskKey } from './task-keys.js';
import { BRIEF_LOCK, TaskLedger } from './task-ledger.js';
import { TaskPeers, type StartedTask } from './task-peers.js';
import { paused, resumed, type TaskSettings } from './task-settings.js';
import { readStatus, type TaskStatus } from './task-status.js';

/** How many keys are listed, and how many tasks are read, at a time. */
const [LISTED, READ] = [1_000, 50];

/** Lists, starts, pauses and resumes the tasks of all nodes, from any client. See the calls of LockClient. */
export class TaskControl {
  private readonly peers: TaskPeers;

  constructor(private readonly locks: LockRunner) {
    this.peers = new TaskPeers(locks);
    locks.tasks.onAdd = (): void =>
      this.keepsRecords && !locks.engine.isShuttingDown ? this.peers.listen() : undefined;
  }

  get keepsRecords(): boolean {
    return this.locks.deps.store.answers !== undefined;
  }

  /** The names that may be those of tasks, sorted. */
  async names(): Promise<string[]> {
    const { locks } = this;
    this.refuseWithoutRecords('listTasks');
    const { admin } = locks.deps.store;
    if (!admin?.listStored) {
      const message = 'listTasks: this store cannot list what it has stored; implement "admin.listStored".';
      throw new LockArgumentError(message, TASK_KEYS);
    }
    const listStored = admin.listStored.bind(admin);
    const names = new Set(locks.tasks.keys().map((key) => key.slice(TASK_PREFIX.length)));
    let cursor: string | undefined;
    do {
      const command = { match: TASK_KEYS, limit: LISTED, cursor };
      const page = await locks.ask(TASK_KEYS, async () => listStored(command));
      for (const name of page.keys.flatMap(namesIn)) names.add(name);
      ({ cursor } = page);
    } while (cursor !== undefined);
    return [...names].sort();
  }

  /** Leaves out the names of which nothing is known. */
  async describe(names: readonly string[]): Promise<TaskStatus[]> {
    this.refuseWithoutRecords('listTasks');
    const found: (TaskStatus | undefined)[] = [];
    for (let start = 0; start < names.length; start += READ) {
      const batch = names.slice(start, start + READ);
      found.push(...(await Promise.all(batch.map(async (name) => readStatus(this.locks, name)))));
    }
    return found.filter((status) => status !== undefined);
  }

  async start(name: string, options: RunTaskOptions): Promise<StartedTask | 'busy' | 'timeout'> {
    const key = taskKey(LockKey.of(name).text);
    const { tick, by } = resolveRunOptions(options, key);
    const local = this.locks.tasks.find(key);
    if (!local) await this.find('runTask', name);
    // Only a node with the job can tell whether a time is one of its ticks.
    const isLocal =
      local && (tick === undefined || local.declared() || !this.keepsRecords || !this.locks.deps.store.peers);
    const started = isLocal
      ? await orNotObtained(local.startByHand(tick, by))
      : await this.peers.startElsewhere({ name, tick, by });
    if (typeof started === 'string') return started;
    // The caller may not wait for the end. The record has the error.
    started.ended.catch(() => undefined);
    return { host: hostname(), pid: process.pid, ...started };
  }

  async pause(name: string, options: PauseTaskOptions): Promise<TaskStatus> {
    const { until, by } = resolvePauseOptions(options, taskKey(LockKey.of(name).text));
    return this.change('pauseTask', name, (settings) => paused(settings, { since: time.wallNow(), until, by }));
  }

  async resume(name: string, options: ResumeTaskOptions): Promise<TaskStatus> {
    const by = resolveBy(options, [], 'resumeTask', taskKey(LockKey.of(name).text));
    return this.change('resumeTask', name, (settings) => resumed(settings, time.wallNow(), by));
  }

  async close(): Promise<void> {
    await this.peers.close();
  }

  private async change(call: string, name: string, edit: (old: TaskSettings) => TaskSettings): Promise<TaskStatus> {
    this.refuseWithoutRecords(call);
    await this.find(call, name);
    // Long enough for the lease of a node that has died with the lock.
    await new TaskLedger(this.locks, name).changeSettings(edit, 2 * BRIEF_LOCK.ttlMs);
    await this.peers.announceChange(name);
    return this.find(call, name);
  }

  private async find(call: string, name: string): Promise<TaskStatus> {
    const status = this.keepsRecords ? (await this.describe([name]))[0] : undefined;
    if (status) return status;
    throw new LockArgumentError(
      `${call}: there is no task named "${name}". Use the name given to @CronLocked or guard, once the application has started.` +
        (this.keepsRecords ? '' : ' This store keeps no records, so only a node that has the task can run it.'),
      taskKey(name),
    );
  }

  private refuseWithoutRecords(call: string): void {
    if (this.keepsRecords) return;
    const reason = this.locks.deps.settings.enabled
      ? 'this store keeps no records of tasks ("answers"). Use a single Redis, Sentinel or Cluster instead of "nodes"'
      : 'locks are turned off ("enabled: false"), so there are no records of tasks';
    throw new LockArgumentError(`${call}: ${reason}.`, TASK_KEYS);
  }
}
