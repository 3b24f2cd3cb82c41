/** What the command `quorate node` and its node know of each other. An embedded node leaves this as it is. */
export const ownProcess = {
  /** The command sets this: no application shares the process. */
  isDedicated: false,
  /** The node sets this, so that the command can size the heap. */
  limitBytes: Infinity,
};
