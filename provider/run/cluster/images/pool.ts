/** Limits the load on the registry or image factory. */
export const pullsAtOnce = 16;

interface PoolFailure<T> {
  readonly item: T;
  readonly error: unknown;
}

/**
 * Processes at most `limit` items concurrently. After the first failure no new item is started, and running ones are
 * allowed to finish. Returns every failure, and never throws.
 */
export async function runPool<T>(pool: {
  readonly items: readonly T[];
  readonly limit: number;
  readonly work: (item: T) => Promise<void>;
}): Promise<readonly PoolFailure<T>[]> {
  const waiting = [...pool.items];
  const failures: PoolFailure<T>[] = [];
  const worker = async (): Promise<void> => {
    for (let item = waiting.shift(); item !== undefined; item = waiting.shift()) {
      try {
        await pool.work(item);
      } catch (error) {
        failures.push({ item, error });
      }
      if (failures.length > 0) return;
    }
  };
  await Promise.all(Array.from({ length: Math.max(1, pool.limit) }, worker));
  return failures;
}
