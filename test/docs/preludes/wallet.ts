// What an app has that is leaving another lock.
export declare function OldLock(): MethodDecorator;
export declare function Transactional(): MethodDecorator;
export declare function addToBalance(walletId: number, amount: number): Promise<void>;
