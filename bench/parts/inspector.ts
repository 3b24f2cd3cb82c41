/** Measures what `quorate inspect` costs while it streams the transitions of a cluster under load. */
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { WebSocket } from "ws";
import { keyOf } from "../keys.ts";
import { type Part, required } from "../part.ts";
import { cpuSecondsOf, residentOf } from "../processes.ts";
import { endProcess } from "../systems/member.ts";
import { value } from "../systems/system.ts";

const callers = 32;
/** The nodes keep sending until the lease of the last reader has expired, which takes four seconds. */
const leaseExpiryMs = 4500;

export const inspector: Part = {
  name: "inspector",
  systems: ["quorate"],
  methods: () => ({
    inspector: `${callers} callers send puts while \`quorate inspect\` observes the cluster. A WebSocket client takes the place of the browser, so the cost of rendering is not included.
      Each ratio divides the result with the inspector by the mean of two runs without it, one before and one after. A ratio of 1 means that the inspector made no difference.`,
  }),
  async measure(turn) {
    const { ensemble, startCommand } = await turn.startQuorate();
    const put = (n: number): Promise<unknown> => ensemble.put(keyOf(n), value);
    await turn.warmUp(put);
    const before = await turn.load(callers, put);

    const server = startCommand("inspect", "--port", "0", "--json");
    const pid = required(server.pid);
    const [line] = (await once(required(server.stdout ?? undefined), "data")) as [Buffer];
    const url = new URL((JSON.parse(line.toString()) as { readonly url: string }).url);
    const reader = new WebSocket(`ws://${url.host}/stately${url.search}`);
    await once(reader, "message");
    await turn.warmUp(put);
    const [beganMs, cpuBefore] = [performance.now(), await cpuSecondsOf([pid])];
    const watched = await turn.load(callers, put);
    const share = (1000 * ((await cpuSecondsOf([pid])) - cpuBefore)) / (performance.now() - beganMs);
    const { total } = await residentOf(pid);
    reader.terminate();
    await endProcess(server);
    await delay(leaseExpiryMs);

    const after = await turn.load(callers, put);
    const ratioOf = (field: "perSecond" | "serverMicros"): number =>
      (2 * watched[field]) / (before[field] + after[field]);
    turn.record("inspector", "puts per second, ratio", ratioOf("perSecond"));
    turn.record("inspector", "servers' CPU time per put, ratio", ratioOf("serverMicros"));
    turn.record("inspector", "inspector's CPU, % of a core", 100 * share);
    turn.record("inspector", "inspector's resident memory, MiB", total);
  },
};
