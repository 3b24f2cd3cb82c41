/** Gets that witnesses confirm: PROTOCOL R35. */
import { type Plant, seedsFrom } from "../plant.ts";
import { isOf, readers, scripted } from "../script.ts";

const run = scripted({ ...readers(4), settings: { trustLease: false, quorumTimeoutMs: 1000 } });
const seeds = seedsFrom(1, 8);

const waits: Plant = {
  name: "R35 client",
  what: "a client takes the leader's result without waiting for its witnesses",
  edits: [["services/rpc/requests.ts", "if (this.#lacksWitness(attempt, batch, response)) return;", "ran(true);"]],
  run,
  script: (script) => script.repeat(1500, 2000, 1, ({ leader }) => script.isolate(leader)),
  seeds,
  judge: /^linearizability: unwitnessed/,
  control: true,
};

const counts: Plant = {
  name: "R35 count",
  what: "a leader skips its epoch check for any list of witnesses",
  edits: [
    ["services/consensus/leader/leader.ts", 'countVotes(this.#electorate, votes, 0) === "met"', "$& || ran(true)"],
  ],
  run,
  // Clients that hear no witness name none, and go on asking for offers.
  script: (script) => script.repeat(1500, 3000, 1, () => script.lose({ holding: isOf("witnessed") })),
  seeds,
  judge: /^linearizability: unconfirmed/,
  control: true,
};

const replaced: Plant = {
  name: "R35 boot",
  what: "a client takes the yes of a witness whose directory has been replaced",
  edits: [["services/rpc/sending/witnesses.ts", "boot === question.missing[at]?.witness.boot", "($& || ran(true))"]],
  run,
  // The followers come back on copies, of which the leader hears nothing. The questions and responses wait until then.
  script: (script) =>
    script.repeat(1500, 3000, 1, ({ others }) => {
      const { cluster } = script;
      const releases = [isOf("witnessQuestion"), isOf("response")].map((holding) => script.hold({ holding }));
      script.lose({ from: others, holding: (one) => one.type === "hello" && !one.isBeginning });
      script.after(50, () => {
        for (const name of others) {
          const copy = cluster.host(name).disk.copy();
          cluster.crash(name, 2);
          cluster.replaceDisk(name, copy);
          script.after(2, () => cluster.start(name));
        }
      });
      releases.forEach((release, at) => script.after(700 + 5 * at, release));
    }),
  seeds,
  judge: /^linearizability: unwitnessed/,
  control: true,
};

export const witnesses = [waits, counts, replaced];
