/** Counts the steps of charts and the compiled files, in memory that a watchdog's thread can read. */
export const heartbeats = new Int32Array(new SharedArrayBuffer(4));

export function beat(): void {
  Atomics.add(heartbeats, 0, 1);
}
