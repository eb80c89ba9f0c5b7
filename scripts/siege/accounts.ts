import type { Loss } from './durable-redis.ts';
import type { Siege } from './report.ts';
import type { Sale } from './sales.ts';

/** In the database. */
export interface OrderRow {
  id: string;
  voucherId: number;
  userId: number;
  status: string;
  reason: string | null;
}

/** The final state of a voucher. */
interface Account {
  sale: Sale;
  /** The stock left in the database. */
  stock: number;
  sold: readonly OrderRow[];
  refused: readonly OrderRow[];
  /** The stock left at the gate, or undefined if the gate is closed. */
  gate: number | undefined;
}

/** @returns one per voucher */
export function accountsOf({
  sales,
  vouchers,
  orders,
  gates,
}: Pick<Siege, 'sales' | 'vouchers' | 'orders' | 'gates'>): Account[] {
  const stocks = new Map(vouchers.map(({ id, stock }) => [id, stock]));
  return sales.map((sale) => {
    const own = orders.filter(({ voucherId }) => voucherId === sale.voucherId);
    const isRefused = ({ status }: OrderRow) => status === 'refused';
    return {
      sale,
      stock: stocks.get(sale.voucherId) ?? NaN,
      sold: own.filter((order) => !isRefused(order)),
      refused: own.filter(isRefused),
      gate: gates.get(sale.voucherId),
    };
  });
}

export function oversold({ sale, sold }: Account) {
  return sold.length > sale.stock ? [`voucher ${sale.voucherId}: ${sold.length} orders, ${sale.stock} in stock`] : [];
}

export function duplicates({ sale, sold }: Account) {
  const orders = new Map<number, string[]>();
  for (const { userId, id } of sold) orders.set(userId, [...(orders.get(userId) ?? []), id]);
  const several = [...orders].filter(([, ids]) => ids.length > 1);
  return several.map(([userId, ids]) => `voucher ${sale.voucherId}, user ${userId}: ${ids.join(' and ')}`);
}

export function notAddingUp({ sale, sold, stock }: Account) {
  if (stock + sold.length === sale.stock) return [];
  return [`voucher ${sale.voucherId}: ${stock} in stock + ${sold.length} orders, but there were ${sale.stock}`];
}

/**
 * Lists orders that were accepted and then refused, although no other user could have taken their stock: all users came
 * through the gate, and Redis lost no data.
 */
export function brokenPromises({ sale, refused }: Account, losses: readonly Loss[]) {
  if (sale.isMixed || losses.some(({ at }) => at >= sale.openedAt)) return [];
  return refused.map(({ id, reason }) => `${id}: ${reason}`);
}

export function disagreeing({ sale, stock, gate }: Account) {
  if (gate === stock) return [];
  return [`voucher ${sale.voucherId}: ${stock} in stock, and the gate has ${gate ?? 'not opened'}`];
}

/**
 * Finds accepted orders that were neither persisted nor refused. They count as `forgotten` if Redis lost their data,
 * and as `lost` otherwise.
 */
export function missingOf({
  promises,
  orders,
  losses,
  began,
}: Pick<Siege, 'promises' | 'orders' | 'losses' | 'began'>) {
  const inDatabase = new Set(orders.map(({ id }) => id));
  const forgotten = forgottenOf(losses);
  const missing = new Map(promises.map((order) => [order.orderId, order]));
  for (const id of inDatabase) missing.delete(id);
  const lost = [...missing.values()].filter(({ orderId }) => !forgotten.has(orderId));
  const details = lost.map(({ orderId, route, askedAt }) => {
    return `${orderId}, by the ${route} route after ${((askedAt - began) / 1000).toFixed(1)} s`;
  });
  return { lost: details, forgotten: missing.size - lost.length };
}

function forgottenOf(losses: readonly Loss[]) {
  return new Set(losses.flatMap(({ orders }) => orders));
}

/** Lists orders whose final status, as reported to the user, differs from the database. */
export function wrongNews({ told, orders, losses }: Pick<Siege, 'told' | 'orders' | 'losses'>) {
  const statuses = new Map(orders.map(({ id, status }) => [id, status === 'refused' ? status : 'persisted']));
  const forgotten = forgottenOf(losses);
  return told.flatMap(({ orderId, status }) => {
    const isRight = status === statuses.get(orderId) || (status === 'unknown' && forgotten.has(orderId));
    return isRight ? [] : [`${orderId} was ${status}, and is ${statuses.get(orderId) ?? 'unknown'}`];
  });
}
