/** Measures a list of all keys with their values. */
import { median } from "#cli/bench/load";
import { fill } from "../keys.ts";
import { counted, durableSystems, elapsedMs, type Part, required } from "../part.ts";

export const lists: Part = {
  name: "lists",
  systems: durableSystems,
  otherSystems: ["jetstream"],
  methods: () => ({
    lists:
      "A list reads all keys of a prefix with their values. The first list runs with empty caches, and before the JIT compiler has optimised the code.",
  }),
  async measure(turn) {
    const { store } = await turn.start();
    const count = turn.sizes.dataKeys;
    const timeList = (): Promise<number> =>
      elapsedMs(async () => {
        const listed = await required(store.list)("list.");
        if (listed !== count) throw new Error(`the list has ${listed} of ${count} keys`);
      });
    const name = `list of ${counted(count, "key")}`;
    await fill(store, count, (n) => `list.${n}`);
    turn.record("lists", `${name}, first, ms`, await timeList());
    turn.record("lists", `${name}, repeated, ms`, median([await timeList(), await timeList(), await timeList()]));
    await fill(store, Math.ceil(count / 100), (n) => `list.${100 * n}`);
    turn.record("lists", `${name}, after writes to 1 % of them, ms`, await timeList());
  },
};
