/** The removal of a node shows its progress. */
import { expect, it } from "vitest";
import { Progress } from "#cli/terminal/progress-bar";
import { removeWithProgress } from "#cli/terminal/removal-progress";

it("a removal shows the share of the replicas that have moved, then that of the ring's entries, and erases the bar at its end", async () => {
  const printed: string[] = [];
  const print = (text: string) => void printed.push(text);
  let nowMs = 0;
  const progress = new Progress({ out: print, err: print, env: {}, isInteractive: true }, {}, () => (nowMs += 1000));
  const [replicas, checks] = [
    [2, 1],
    [0, 100, 300],
  ];
  let finish = (): void => undefined;
  const removed = new Promise<void>((resolve) => (finish = resolve));
  const status = async () => {
    const held = Array.from({ length: replicas.shift() ?? 0 }, (_, at) => [`e${at}`, { peers: [{ node: "n4" }] }]);
    if (held.length > 0) return { ensembles: Object.fromEntries(held) };
    const checked = checks.shift();
    if (checked === undefined) finish();
    return { ensembles: {}, ring: { n1: { transfers: checked === undefined ? [] : [{ total: 400, checked }] } } };
  };
  await removeWithProgress({ status, admin: { remove: () => removed } } as never, "n4", {}, progress, 1);
  expect(printed.map((text) => /\d+ % .*/.exec(text)?.[0])).toEqual([
    ...[0, 50].map((percent) => `${percent} % moving the replicas off n4`),
    ...[0, 25, 75].map((percent) => `${percent} % moving the ring's data off n4`),
    undefined,
  ]);
});
