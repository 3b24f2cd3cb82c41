/** Measures a list of all keys with their values. */
import { median } from "#cli/bench/load";
import { fill } from "../keys.ts";
import { counted, durableSystems, elapsedMs, type Part, required } from "../part.ts";

/** Such a key has 64 characters, as one with a tenant and a UUID has. */
const keyOf = (n: number): string => `list.tenant-0042.orders.${String(n).padStart(40, "0")}`;

export const lists: Part = {
  name: "lists",
  systems: durableSystems,
  otherSystems: ["jetstream"],
  methods: () => ({
    lists:
      "A list reads all keys of a prefix with their values. Keys have 64 characters. The first list runs with empty caches, and before the JIT compiler has optimised the code.",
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
    await fill(store, count, keyOf);
    turn.record("lists", `${name}, first, ms`, await timeList());
    turn.record("lists", `${name}, repeated, ms`, median([await timeList(), await timeList(), await timeList()]));
    await fill(store, Math.ceil(count / 100), (n) => keyOf(100 * n));
    turn.record("lists", `${name}, after writes to 1 % of them, ms`, await timeList());
  },
};
