/**
 * Selects how steps deliver events. Exact delivery is that of XState. Test files up to 0.4.0 assert a simpler one: a
 * delayed event replaces a pending one with its id, and an event that a starting machine sends to itself is dropped.
 */
let isExact = true;

export const isDeliveryExact = (): boolean => isExact;

/** Runs `work` with the simpler delivery, to check such a file. */
export function withSimpleDelivery<T>(work: () => T): T {
  isExact = false;
  try {
    return work();
  } finally {
    isExact = true;
  }
}
