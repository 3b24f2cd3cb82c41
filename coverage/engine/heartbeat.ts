/** Counts the steps of charts and the compiled files, in memory that a watchdog's thread can read. */

/** A browser has shared memory only in a cross-origin isolated page, and runs no watchdog. */
export const heartbeats = new Int32Array(
  typeof SharedArrayBuffer === "undefined" ? new ArrayBuffer(4) : new SharedArrayBuffer(4),
);

export function beat(): void {
  Atomics.add(heartbeats, 0, 1);
}
