/** A snapshot is one moment of the history, whoever writes meanwhile, and whatever happens to leaders. */
import { beforeAll, expect, test } from "vitest";
import { internalsOf } from "#services/cluster/client-internals";
import { loadLocks } from "#services/features/locks/client/calls";
import type { Snapshot } from "#services/types/public-types";
import { Story } from "./story.ts";

/** Large enough for several pages. */
const padding = "x".repeat(60_000);
const keyCount = 60;

interface State {
  /** Without what makes them large. */
  readonly entries: Readonly<Record<string, number>>;
  readonly count: number;
}

/** One client writes one change after the other, so that each moment has a state of this list. */
class Writer {
  readonly states: State[] = [{ entries: {}, count: 0 }];
  #isOver = false;
  readonly #story: Story;

  constructor(story: Story) {
    this.#story = story;
  }

  stop(): void {
    this.#isOver = true;
  }

  async run(): Promise<void> {
    const { ensemble, client } = this.#story.client();
    /** Nobody else writes, so a change may be repeated. */
    const surely = async (change: () => Promise<unknown>): Promise<void> => {
      while (
        !(await change().then(
          () => true,
          () => false,
        ))
      )
        await new Promise<void>((resolve) => void client.clock.setTimer(resolve, 10));
    };
    for (let n = 0; !this.#isOver; n += 1) {
      const { entries, count } = this.states.at(-1) as State;
      const key = `k${(n * 37) % keyCount}`;
      if (n % 5 === 4) {
        await surely(() => ensemble.counter("writes").add(1, { once: `${n}` }));
        this.states.push({ entries, count: count + 1 });
      } else if (n % 7 === 6) {
        await surely(() => ensemble.delete(key));
        const others = Object.fromEntries(Object.entries(entries).filter(([name]) => name !== key));
        this.states.push({ entries: others, count });
      } else {
        await surely(() => ensemble.put(key, `${n} ${padding}`));
        this.states.push({ entries: { ...entries, [key]: n }, count });
      }
    }
  }
}

const textOf = ({ entries, count }: State): string =>
  JSON.stringify([count, Object.entries(entries).toSorted(([a], [b]) => (a < b ? -1 : 1))]);

function shown({ entries, counters }: Snapshot<string>): string {
  return textOf({
    entries: Object.fromEntries(entries.map(({ key, value }) => [key, Number.parseInt(value, 10)])),
    count: counters["writes"] ?? 0,
  });
}

beforeAll(loadLocks);

test.each([
  ["while all is well", 0],
  ["while leaders fail", 3],
])("%s", async (_, crashes) => {
  const s = new Story(`snapshot ${crashes}`, { nodes: 3 });
  const writer = new Writer(s);
  void writer.run();
  await s.until("every key was written", () => writer.states.length > 2 * keyCount, 600_000);
  const reader = s.client().ensemble;
  for (let n = 0; n < 5; n += 1) {
    const first = writer.states.length - 1;
    const snapshot = reader.snapshot();
    if (n < crashes) {
      await s.wait(5 + 20 * n);
      const leader = await s.leader();
      s.cluster.crash(leader);
      await s.leader(leader);
      s.cluster.start(leader);
    }
    const taken = shown(await s.settle(snapshot, 600_000));
    const known = writer.states.length;
    // One more may be under way, and be there already.
    await s.until("the next write has ended", () => writer.states.length > known);
    const moments = writer.states.slice(first).map(textOf);
    expect(moments.indexOf(taken)).toBeGreaterThanOrEqual(0);
  }
  writer.stop();
});

test("a backup starts over after a change of leader, even if reading has taken longer than its timeout", async () => {
  const s = new Story("late restart", { nodes: 3 });
  const { ensemble } = s.client();
  for (let n = 0; n < 20; n += 1) await s.settle(ensemble.put(`k${n}`, padding), 600_000);
  const nodes = ["n1", "n2", "n3"];
  const attempts: number[] = [];
  const begin = () => {
    const at = attempts.push(0) - 1;
    const page = ({ length }: { length: number }) => {
      if (at === 0 && attempts[0] === 0) for (const node of nodes) s.cluster.crash(node);
      attempts[at] = (attempts[at] ?? 0) + length;
    };
    return { page, change: () => undefined };
  };
  const reading = internalsOf(ensemble).readSnapshot(begin, 5000);
  await s.wait(6000);
  for (const node of nodes) s.cluster.start(node);
  const epoch = await s.settle(reading, 600_000);
  expect([epoch > 1, attempts.length > 1, attempts.at(-1)]).toEqual([true, true, 20]);
});
