/** Options of Node.js for processes that live for seconds. Without them, compiling and collecting garbage take a third of their time. */
export const shortRunFlags = [
  "--max-inlined-bytecode-size-cumulative=100",
  "--min-semi-space-size=16",
  "--single-threaded-gc",
];
