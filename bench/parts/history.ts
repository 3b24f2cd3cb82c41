/** Measures puts into a store that keeps revisions, and the count of a prefix. */
import { median } from "#cli/bench/load";
import { fill, keyOf } from "../keys.ts";
import { counted, elapsedMs, type Part, required } from "../part.ts";

const revisions = 20;
/** The keys are few, so that the warm-up fills most of their histories. */
const keys = 256;

export const history: Part = {
  name: "history",
  systems: ["quorate", "jetstream-sync"],
  methods: () => ({ history: `Both stores keep ${revisions} revisions of each of ${keys} keys.` }),
  async measure(turn) {
    const { store } = await turn.start();
    const put = await required(store.keeping)(revisions);
    const operation = (n: number): Promise<unknown> => put(keyOf(n % keys));
    await turn.warmUp(operation);
    for (const callers of [64, 1]) {
      const { perSecond } = await turn.load(callers, operation);
      turn.record("history", `put with history, ${counted(callers, "caller")}, per second`, perSecond);
    }
  },
};

export const count: Part = {
  name: "count",
  systems: ["quorate", "etcd"],
  methods: () => ({
    count: "Both stores count the keys of a prefix, linearizably. The repeated time is the median of 21 counts.",
  }),
  async measure(turn) {
    const { store } = await turn.start();
    const { dataKeys } = turn.sizes;
    const timeCount = (): Promise<number> =>
      elapsedMs(async () => {
        const found = await required(store.count)("count.");
        if (found !== dataKeys) throw new Error(`the count is ${found}, and not ${dataKeys}`);
      });
    await fill(store, dataKeys, (n) => `count.${n}`);
    const times: number[] = [];
    while (times.length < 22) times.push(await timeCount());
    turn.record("count", `count of ${counted(dataKeys, "key")}, first, ms`, times[0] ?? 0);
    turn.record("count", `count of ${counted(dataKeys, "key")}, repeated, ms`, median(times.slice(1)));
  },
};
