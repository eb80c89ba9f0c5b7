// Declares the names that a code block marked `<!-- prelude: shop -->` uses without showing them.
// This file is appended to the block, so an import here could clash with the block's own.

export declare class Order {
  id: number;
  userId: number;
  status: 'pending' | 'completed';
  fence: number;
}

export declare class Wallet {
  id: number;
  balance: number;
  fence: string | null;
}

export declare class LedgerEntry {
  paymentId: string;
  walletId: number;
  amount: number;
}

export declare class DatabaseModule {}

export declare const locks: import('nestjs-redis-lock').LockService;
export declare const dataSource: import('typeorm').DataSource;
export declare const id: number;
export declare const token: number;

export declare function placeOrder(userId: number, voucherId: number): Promise<Order>;
export declare function findPurchase(userId: number, voucherId: number): Promise<Order | null>;
export declare function findOrder(orderId: number): Promise<Order>;
export declare function cancelOrder(order: Order, reason: string): Promise<void>;
export declare function syncStock(options: { signal: AbortSignal; fence: number }): Promise<void>;
export declare function checkForFraud(walletId: number, amount: number): Promise<void>;
export declare function restock(): Promise<number>;
