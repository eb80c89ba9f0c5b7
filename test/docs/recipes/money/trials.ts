// Each trial returns what went wrong, so a recipe must get an empty list, and a planted fault must not.
import { inspect } from 'node:util';
import type { Call } from './recipe-node.js';
import { OVER_THE_LIMIT, type Args, type Entry } from './recipes.js';
import type { Overlap, Stage } from './stage.js';

export type Trial = (stage: Stage) => Promise<string[]>;

const show = (value: unknown): string => inspect(value, { depth: 5, breakLength: Infinity });
const outcomes = (calls: Call[]): string =>
  calls.map(({ args, error = 'success' }) => `${show(args)}: ${error}`).join('; ');

/** A number that arrived as a string means the same, and some databases return a sum as one. */
const meaning = (values: unknown[]): string =>
  JSON.stringify(values, (_, value: unknown) => (typeof value === 'number' ? String(value) : value));

const unless = (isRight: boolean, problem: string): string[] => (isRight ? [] : [problem]);
const allSucceed = (calls: Call[]) =>
  unless(
    calls.every(({ error }) => !error),
    outcomes(calls),
  );

/** The balances must match the entries at any time, even after a crash, and none may be negative. */
async function auditBalances({ recipe, servers: { sql }, world }: Stage): Promise<string[]> {
  if (!recipe.balances) return [];
  const [query, after] = recipe.balances;
  const [found, expected] = [(await sql(query)).flat(), after(await recipe.entries(sql, world))];
  const isRight = meaning(found) === meaning(expected) && found.every((balance) => Number(balance) >= 0);
  return unless(isRight, `the balances are ${show(found)}, and the entries add up to ${show(expected)}`);
}

/** The entries must show each call that has succeeded exactly once, and no other call. */
async function audit(stage: Stage, calls: Call[]): Promise<string[]> {
  const { recipe, servers, world } = stage;
  const done = new Map(calls.filter(({ error }) => !error).map(({ args }) => [meaning(args), args]));
  const listed = (entries: Entry[]) => entries.map(meaning).sort().join();
  const expected = listed([...done.values()].flatMap((args) => recipe.entriesOf(args, world)));
  const found = listed(await recipe.entries(servers.sql, world));
  return [
    ...unless(found === expected, `${outcomes(calls)}; the entries are ${found}`),
    ...(await auditBalances(stage)),
  ];
}

/** Repeats the calls that have failed, as their clients would. A call may then fail only if the other rules it out. */
async function retryAndAudit(stage: Stage, calls: Call[]): Promise<string[]> {
  const last: Call[] = [];
  for (const call of calls) last.push(call.error ? await stage.run(call.args) : call);
  const problems = await audit(stage, last);
  const [done, failed] = [last.find(({ error }) => !error), last.find(({ error }) => error)];
  if (!failed) return problems;
  await stage.reset();
  const isRuledOut = done && (await stage.run(done.args).then(async () => stage.run(failed.args))).error;
  return [...problems, ...unless(Boolean(isRuledOut), `${outcomes(last)}, which would pass without the fault`)];
}

/** Runs each case on fresh data. */
async function each<Case>(stage: Stage, cases: Case[], run: (one: Case) => Promise<string[]>): Promise<string[]> {
  const problems = unless(cases.length > 0, 'There is nothing to try');
  for (const one of cases) {
    await stage.reset();
    problems.push(...(await run(one)).map((problem) => `${show(one)}: ${problem}`));
  }
  return problems;
}

/** The number of each await that a call passes on fresh data. */
async function stepsOf(stage: Stage): Promise<number[]> {
  await stage.reset();
  const { awaits = 0 } = await stage.run(stage.recipe.call);
  return Array.from({ length: awaits }, (_, at) => at + 1);
}

/** Every await, with every way in which two holders can go on from there. */
async function overlapsOf(stage: Stage): Promise<Overlap[]> {
  return (await stepsOf(stage)).flatMap((step) => [{ step }, { step, bothPause: true }, { step, checksLock: true }]);
}

const conflictsOf = ({ recipe: { call, changed, rivals } }: Stage): [Args, Args][] => [
  ...changed.map((other): [Args, Args] => [call, other]),
  ...(rivals ? [rivals] : []),
];

const pairs = <One, Other>(ones: One[], others: Other[]): [One, Other][] =>
  ones.flatMap((one) => others.map((other): [One, Other] => [one, other]));

/** The value with one of its parts replaced, in every way, as a controller without pipes passes it. */
function carelessly(value: unknown): unknown[] {
  if (typeof value !== 'object') return [undefined, null, 0, ...(typeof value === 'number' ? [String(value)] : [])];
  return Object.entries(value!).flatMap(([key, part]) =>
    carelessly(part).map((wrong) =>
      Object.assign(Array.isArray(value) ? value.slice() : { ...value }, { [key]: wrong }),
    ),
  );
}

export const repeated: Trial = async (stage) => {
  const { call } = stage.recipe;
  return each(stage, await stepsOf(stage), async (step) => {
    const calls = [...(await stage.overlap(call, call, { step })), await stage.run(call)];
    return [...allSucceed(calls), ...(await audit(stage, calls))];
  });
};

/** Two users have different locks, so one of them can get a duplicate-key error. Its retry must get a 409 or a 422. */
export const conflicting: Trial = async (stage) =>
  each(stage, pairs(await stepsOf(stage), conflictsOf(stage)), async ([step, both]) => {
    const calls = await stage.overlap(...both, { step });
    const refused = calls.find(({ error }) => error);
    const error = refused && (await stage.run(refused.args)).error;
    const isClear = !error || /ConflictException|UnprocessableEntityException|"statusCode":422/.test(error);
    return [...unless(isClear, `a retry gets ${error}`), ...(await retryAndAudit(stage, calls))];
  });

/** On fresh data, and after the right call, for which a careless one could pass. */
export const careless: Trial = async (stage) => {
  const { call, invalid } = stage.recipe;
  return each(stage, pairs([...(carelessly(call) as Args[]), ...invalid], [false, true]), async ([args, isLater]) => {
    const earlier = isLater ? [await stage.run(call)] : [];
    const [first, retry] = [await stage.run(args), await stage.run(args)];
    const mustFail = invalid.includes(args) || /undefined|null/.test(show(args));
    const isRight = first.error ? Boolean(retry.error) : !retry.error && !mustFail;
    return [
      ...allSucceed(earlier),
      ...unless(isRight, outcomes([first, retry])),
      ...(await audit(stage, [...earlier, first, retry])),
    ];
  });
};

export const lostLock: Trial = async (stage) => {
  const { call } = stage.recipe;
  const all: [Args, Args][] = [[call, call], ...conflictsOf(stage)];
  return each(stage, pairs(await overlapsOf(stage), all), async ([overlap, calls]) =>
    retryAndAudit(stage, await stage.overlap(...calls, { ...overlap, meanwhile: stage.loseLock })),
  );
};

/** A changed call comes before the retry, while only the recipe's own rows, or its provider, remember the first. */
export const crash: Trial = async (stage) => {
  const {
    call,
    changed: [other = call],
  } = stage.recipe;
  const steps = await stepsOf(stage);
  const victims = await stage.victims(steps.length);
  return each(stage, steps, async (step) => {
    await stage.crash(victims.pop()!, call, step);
    const halfDone = await auditBalances(stage);
    return [...halfDone, ...(await retryAndAudit(stage, [await stage.run(other), await stage.run(call)]))];
  });
};

// The rest are promises of a single recipe.

export function dailyLimit({ losesLock }: { losesLock: boolean }): Trial {
  return async (stage) =>
    each(stage, await overlapsOf(stage), async (overlap) => {
      const calls = await stage.overlap(...OVER_THE_LIMIT, {
        ...overlap,
        ...(losesLock && { meanwhile: stage.loseLock }),
      });
      const entries = await stage.recipe.entries(stage.servers.sql, stage.world);
      return unless(entries.length === 1, outcomes(calls));
    });
}

/** MySQL and MariaDB find the row in any spelling, so a click in another spelling must wait for the same lock. */
export const otherSpelling: Trial = async (stage) =>
  each(stage, await stepsOf(stage), async (step) => {
    const [first, second] = await stage.overlap(['cafe5', 7], ['CAFE5 ', 7], { step, bothPause: true });
    const isUnknown = stage.servers.type === 'postgres';
    return [...allSucceed(isUnknown ? [first!] : [first!, second!]), ...(await audit(stage, [first!]))];
  });

/** Without `READ COMMITTED`, this fails only with MariaDB's snapshot isolation, which a full run turns on. */
export const twoBuyers: Trial = async (stage) =>
  each(stage, await overlapsOf(stage), async (overlap) => allSucceed(await stage.overlap([1, 8], [2, 8], overlap)));

export const noCommitAfterLoss: Trial = async (stage) => {
  const {
    call,
    invalid: [other = []],
  } = stage.recipe;
  await stage.reset();
  const calls = await stage.overlap(call, other, { step: 1, meanwhile: stage.loseLock, checksLock: true });
  return [...unless(/LockLostError/.test(outcomes(calls)), outcomes(calls)), ...(await audit(stage, calls))];
};

/** One refund is booked, the second is being handled, and the third comes meanwhile. It can undo the second. */
export function refundsInARow({ losesLock }: { losesLock: boolean }): Trial {
  const histories = [
    [0, 30, 50],
    [0, 100, 0],
  ];
  return async (stage) => {
    const { call } = stage.recipe;
    return each(stage, pairs(await overlapsOf(stage), histories), async ([overlap, [booked, handled, latest]]) => {
      stage.world.refunded = booked!;
      await stage.run(call);
      stage.world.refunded = handled!;
      const meanwhile = async () => {
        stage.world.refunded = latest!;
        if (losesLock) await stage.loseLock();
      };
      return retryAndAudit(stage, await stage.overlap(call, call, { ...overlap, meanwhile }));
    });
  };
}

/** A user cancels the order, as the page says, while its listener has lost its lock or has crashed. */
export const cancelled: Trial = async (stage) => {
  const { call } = stage.recipe;
  const { sql } = stage.servers;
  const cancel = async () => sql(`UPDATE "order" SET status = 'cancelled' WHERE status IN ('pending', 'paid')`);
  const steps = await stepsOf(stage);
  const victims = await stage.victims(steps.length);
  return each(stage, pairs(steps, ['lost lock', 'crash']), async ([step, fault]) => {
    if (fault === 'crash') await stage.crash(victims.pop()!, call, step).then(cancel);
    else await stage.overlap(call, call, { step, meanwhile: async () => stage.loseLock().then(cancel) });
    await stage.run(call);
    const [status] = (await sql('SELECT status FROM "order"')).flat();
    const parcels = stage.world.effects.size;
    return unless(
      status === (parcels === 1 ? 'shipped' : 'cancelled'),
      `a ${show(status)} order has ${parcels} parcels`,
    );
  });
};
