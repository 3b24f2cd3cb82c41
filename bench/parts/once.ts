/** Measures what `once` costs a transaction, and what an expiry costs a busy counter. */
import type { Part, Turn } from "../part.ts";

const windowMs = 60_000;

async function compare(
  turn: Turn,
  table: string,
  cases: Record<string, (n: number) => Promise<unknown>>,
): Promise<void> {
  for (const [name, operation] of Object.entries(cases)) {
    await turn.warmUp(operation);
    turn.record(table, `${name}, 1 caller, per second`, (await turn.load(1, operation)).perSecond);
    turn.record(table, `${name}, 64 callers, per second`, (await turn.load(64, operation)).perSecond);
  }
}

export const once: Part = {
  name: "once",
  systems: ["quorate"],
  methods: () => ({
    once: `Each transaction reads one key and writes it, without conflicts, which takes two round trips. With \`once\`, it has a new id and takes four.
      It must read the receipt before it calls its function, because a repeat may not run that function. The leader confirms its epoch before it stamps the receipt's TTL.`,
  }),
  async measure(turn) {
    const { ensemble } = await turn.startQuorate();
    const value = new Uint8Array(128);
    let calls = 0;
    const transact = (hasOnce: boolean) => (): Promise<void> => {
      const key = `k${(calls += 1) % 10_000}`;
      const options = { once: hasOnce ? String(calls) : undefined };
      return ensemble.transaction((tx) => tx.get(key).then(() => tx.put(key, value)), options);
    };
    await compare(turn, "once", { "without once": transact(false), "with once": transact(true) });
  },
};

export const counters: Part = {
  name: "counters",
  systems: ["quorate"],
  methods: () => ({
    counters: `All callers add to one counter. The rate limit is \`add(1, { ttlMs: ${windowMs} })\`.`,
  }),
  async measure(turn) {
    const { ensemble } = await turn.startQuorate();
    const [plain, limit] = [ensemble.counter("plain"), ensemble.counter("limit")];
    await compare(turn, "counters", {
      "plain counter": () => plain.add(),
      "rate limit": () => limit.add(1, { ttlMs: windowMs }),
    });
  },
};
