/** What a client's write may become: PROTOCOL R9, P20. */
import { type Plant, seedsFrom } from "../plant.ts";
import { isReply, scripted } from "../script.ts";

const seeds = seedsFrom(1, 8);

const r9Client: Plant = {
  name: "R9 client",
  what: "a client retries a write after a timeout or an unknown outcome",
  edits: [["protocol/operations/operations.ts", 'operations[op].retry === "ifNotExecuted"', "ran(false)"]],
  // What followers say is lost, then the leader is cut off: its writes are there, and others lead.
  run: scripted({ seconds: 6, keys: 8, writeTimeoutMs: 3000 }),
  script: (script) =>
    script.repeat(1500, 2000, 2, ({ leader, others }) => {
      script.lose({ from: others, to: [leader], holding: isReply("stored") });
      script.after(60, () => script.isolate(leader));
    }),
  seeds,
  judge: "linearizability",
};

const r9Leader: Plant = {
  name: "R9 leader",
  what: "a node executes a write that was meant for an earlier boot and epoch",
  edits: [
    ["services/node/router.ts", "request.boot !== boot", "$& && ran(false)"],
    ["services/consensus/peer-host.ts", "request.epoch !== kv.epoch", "false"],
  ],
  // What newcomers asked a node comes to it a second time when it leads again after a restart. (Of a client that it has heard
  // again meanwhile it would know that the old requests were answered long ago.)
  run: scripted({ seconds: 10, writers: 0, newcomers: 500 }),
  script: (script) =>
    script.repeat(1500, 2000, 4, ({ leader, others }) => {
      const again = script.repeatLater({ to: leader });
      script.after(200, () => {
        again.stop();
        script.restart(leader, 5);
        for (const name of others) script.after(10, () => script.restart(name, 200));
        script.watch(6000, () => {
          if (script.cluster.leader() !== leader) return false;
          script.after(30, () => again.send());
          return true;
        });
      });
    }),
  seeds,
  judge: "linearizability",
};

const p20: Plant = {
  name: "P20",
  what: "a request that is delivered twice runs twice",
  edits: [["services/node/request-dedup.ts", "const ageMs =", 'return ran({ kind: "run" }); $&']],
  run: scripted({ seconds: 2, network: { duplicates: 0.2 } }),
  seeds,
  judge: "linearizability",
};

export const clients = [r9Client, r9Leader, p20];
