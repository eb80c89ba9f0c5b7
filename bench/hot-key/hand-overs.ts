import { checkNoOverlap } from '../lib/exclusion.ts';

/**
 * Where the time between one sale and the next goes, in ms on average: the `transaction`, and the `handOver` from its end
 * to the next one's beginning. That one also by itself: `withinNode`, and `betweenNodes`.
 *
 * @param held by each node: begin, end, permits, begin, end, permits, …
 * @throws if two sales overlapped.
 */
export function handOversIn(held: number[][]): { [figure: string]: number } {
  checkNoOverlap(held.map((times) => Float64Array.from(times)));
  const sales = held.flatMap((times, node) =>
    Array.from({ length: times.length / 3 }, (_, index) => {
      const [begin = 0, end = 0] = times.slice(3 * index, 3 * index + 2);
      return { begin, end, node };
    }),
  );
  sales.sort((a, b) => a.begin - b.begin);
  const gaps: { within: number[]; between: number[] } = { within: [], between: [] };
  let before = sales[0];
  for (const sale of sales.slice(1)) {
    if (before) gaps[before.node === sale.node ? 'within' : 'between'].push(sale.begin - before.end);
    before = sale;
  }
  return {
    transaction: mean(sales.map(({ begin, end }) => end - begin)),
    handOver: mean([...gaps.within, ...gaps.between]),
    withinNode: mean(gaps.within),
    betweenNodes: mean(gaps.between),
  };
}

function mean(values: number[]) {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
