/**
 * Selects how steps deliver events. Exact delivery is that of XState. Test files up to 0.4.0 assert a simpler one: a
 * delayed event replaces a pending one with its id, and an event that a starting machine sends to itself is dropped.
 */
let isExact = true;

export const isDeliveryExact = (): boolean => isExact;

/** Runs `work` with the simpler delivery, to check such a file. No other planning may run meanwhile. */
export async function withSimpleDelivery<T>(work: () => Promise<T>): Promise<T> {
  isExact = false;
  try {
    return await work();
  } finally {
    isExact = true;
  }
}
