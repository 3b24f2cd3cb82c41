/**
 * The work that the current build does worse than a release. An entry has the `work` and the `release` as the comparison
 * prints them, and a `reason`. It excuses nothing against the other release.
 */
export const differences = {
  loads: [
    {
      work: "a busy key with a TTL: other keys",
      release: "19643699",
      reason: "Open fault: the refusals of one key shrink the client's byte window for all keys of that leader.",
    },
    {
      work: "a burst of large ring values: puts",
      release: "19643699",
      reason: "Open fault: the ring's window begins at 256 KiB, and refuses the queued calls before it has opened.",
    },
    {
      work: "a megabyte that waits for a hung ring node: puts with w=2",
      release: "19643699",
      reason: "Open fault: calls that wait for a silent replica fill the ring's window for calls that do not need it.",
    },
  ],
  tools: [],
};
