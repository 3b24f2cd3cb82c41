/** Measures puts and gets as JSON requests through `quorate gateway`. */
import { connect } from "@nats-io/transport-node";
import { fill, keyCount, keyOf } from "../keys.ts";
import { type Part, recordLoads } from "../part.ts";
import { endProcess } from "../systems/member.ts";
import { clusterName } from "../systems/quorate.ts";
import { requestTimeoutMs, untilItWorks } from "../systems/system.ts";

const value = "v".repeat(128);

export const gateway: Part = {
  name: "gateway",
  systems: ["quorate"],
  methods: () => ({
    gateway:
      "The callers send JSON requests with the NATS client for Node.js. One separate `quorate gateway` process serves them.",
  }),
  async measure(turn) {
    const { url, names, startCommand } = await turn.startQuorate();
    const server = startCommand("gateway");
    // Without this option, the NATS client captures a stack trace for each request.
    const nats = await connect({ servers: url, noAsyncTraces: true });
    const request = async (call: string, fields: object): Promise<void> => {
      const body = JSON.stringify({ ensemble: names[0], ...fields });
      const reply = await nats.request(`quorate.${clusterName}.api.any.${call}`, body, { timeout: requestTimeoutMs });
      const { error } = reply.json<{ readonly error?: { readonly message: string } }>();
      if (error !== undefined) throw new Error(error.message);
    };
    const put = (key: string): Promise<void> => request("put", { key, value });
    const get = (key: string): Promise<void> => request("get", { key });
    await untilItWorks(() => put("ready"));
    await fill({ put }, keyCount);
    await turn.warmUp((n) => put(keyOf(n)).then(() => get(keyOf(n))));
    await recordLoads(turn, "gateway", "put", (n) => put(keyOf(n)));
    await recordLoads(turn, "gateway", "get", (n) => get(keyOf(n)));
    await nats.close();
    await endProcess(server);
  },
};
