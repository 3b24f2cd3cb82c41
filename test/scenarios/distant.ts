/** Stories of nodes whose connections have a delay and a bandwidth. */
import { beginStory, type Story } from "./story.ts";

export async function beginDistant(seed: string, roundTripMs: number) {
  const s = beginStory(seed, { connection: { delayMs: roundTripMs / 4, mbit: Infinity } });
  await s.leader();
  await s.wait(5000);
  const leader = await s.leader();
  const [follower = "", other = ""] = s.cluster.nodeNames.filter((name) => name !== leader);
  return { s, leader, follower, other, ...s.client().client };
}

export function narrow(s: Story, mbit: number, names = s.cluster.nodeNames): void {
  for (const name of names) s.cluster.setBandwidth(name, mbit, 1_000_000);
}

/** Runs `callers` closed loops while `goesOn` holds for the number of the next call. @returns the calls that have failed. */
export async function loop(
  s: Story,
  callers: number,
  goesOn: (n: number) => boolean,
  call: (n: number) => Promise<unknown>,
) {
  const failures: string[] = [];
  let next = 0;
  const work = async () => {
    while (goesOn(next)) await call(next++).catch((error) => failures.push(String(error)));
  };
  await s.settle(Promise.all(Array.from({ length: callers }, work)));
  return failures;
}
