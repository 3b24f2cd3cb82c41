/** Options of Node.js for processes that live for seconds. Without them, compiling and collecting garbage take a third of their time. */
export const shortRunFlags = [
  "--max-inlined-bytecode-size-cumulative=100",
  "--min-semi-space-size=16",
  "--single-threaded-gc",
];

/** True under `npm run test:full`, which runs every sweep at its full length. Other runs take a sample of each. */
export const isFull = process.env["QUORATE_FULL"] === "1";

/** Picks the size of a sweep: `full` for `npm run test:full`, and `short` otherwise. */
export function sized<T>(short: T, full: T): T {
  return isFull ? full : short;
}
