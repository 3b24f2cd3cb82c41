/** Stories of nodes whose connections have a delay and a bandwidth. */
import { beginStory, type Story } from "./story.ts";

export async function beginDistant(seed: string, roundTripMs: number, hasRing = false) {
  const s = beginStory(seed, { hasRing, connection: { delayMs: roundTripMs / 4, mbit: Infinity } });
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

/** Offers an open loop for 24 s. @returns each call's outcome, and the successes a second in the last 12 s. */
export async function openLoop(s: Story, perSecond: number, call: (n: number) => Promise<unknown>) {
  const endMs = s.nowMs + 24_000;
  const calls: Promise<string>[] = [];
  let successes = 0;
  const succeeded = () => {
    successes += Number(s.nowMs > endMs - 12_000 && s.nowMs <= endMs);
    return "ok";
  };
  while (s.nowMs < endMs) {
    calls.push(call(calls.length).then(succeeded, (error) => error.code));
    await s.wait(1000 / perSecond);
  }
  return { outcomes: await s.settle(Promise.all(calls)), served: successes / 12 };
}
