/** When a client looks for another NATS server (docs/operations/NATS.md, "A server that is cut off"), and what it says of routes. */
import fc from "fast-check";
import { expect, it } from "vitest";
import type { Message } from "#protocol/messages";
import { ManualClock } from "#test/support/manual-clock";
import { Demand, type Sought } from "#transport/census/demand";
import { Routes } from "#transport/nats/routes";

const nodes = ["n1", "n2", "n3"];
const ensembles = ["orders", "stock"];

/** A client whose censuses find no better server. */
function client() {
  const clock = new ManualClock();
  const demand = new Demand(clock, { below: () => 0 });
  const censuses: number[] = [];
  let id = 0;
  const hear = (sender: string, message: object, cluster = "c1"): void =>
    demand.hear({ cluster, sender, boot: "b", frame: 1, user: "", replyTo: "", messages: [message as Message] });
  /** Sends a `locate`, which the nodes `alive` answer, and lets 250 ms pass. */
  const ask = (sought: Sought, alive: readonly string[], leader = "", cluster = "c1"): void => {
    demand.asked({ type: "locate", id: (id += 1), ensemble: sought });
    if (demand.waitMs(sought) <= 0) {
      censuses.push(clock.now());
      demand.censusBegan(sought);
      demand.censusEnded(false);
    }
    const known = ensembles.filter((one) => one === (sought ?? one));
    for (const node of alive) {
      const peers = known.map((ensemble) => ({ ensemble, serving: node === leader, views: [nodes] }));
      hear(node, { type: "located", id, node, peers, membership: { nodes, ensembles: known } }, cluster);
    }
    clock.pass(250);
  };
  const repeat = (ms: number, step: () => void): void => {
    for (const endMs = clock.now() + ms; clock.now() < endMs;) step();
  };
  return { clock, demand, censuses, hear, ask, repeat };
}

it("takes no census while a majority answers and has leaders, whatever is asked", () => {
  const sought = fc.constantFrom<Sought>(...ensembles, "unknown", null);
  const step = fc.tuple(sought, fc.shuffledSubarray(nodes, { minLength: 2 }), fc.nat(60_000));
  fc.assert(
    fc.property(fc.array(step, { maxLength: 50 }), (steps) => {
      const { ask, clock, censuses } = client();
      for (const [one, alive, pauseMs] of steps) {
        ask(one, alive, alive.at(-1));
        clock.pass(pauseMs);
      }
      expect(censuses).toEqual([]);
    }),
  );
});

it("takes few censuses in an outage, whatever is asked, and never stops", () => {
  const sought = fc.array(fc.constantFrom<Sought>(...ensembles, "unknown", null), { minLength: 1 });
  fc.assert(
    fc.property(sought, fc.subarray(nodes, { maxLength: 1 }), (all, alive) => {
      const { ask, repeat, clock, censuses } = client();
      repeat(120_000, () => all.forEach((one) => ask(one, alive)));
      expect(censuses.length).toBeLessThanOrEqual(13);
      expect(clock.now() - (censuses.at(-1) ?? 0)).toBeLessThanOrEqual(30_000);
    }),
  );
});

it("does not let one ensemble's long outage delay the census for another", () => {
  const { ask, hear, repeat, censuses } = client();
  repeat(100_000, () => {
    ask("stock", ["n1", "n2"]);
    hear("n1", { type: "response", code: "ok" });
  });
  const before = censuses.length;
  repeat(750, () => ask("orders", []));
  expect(censuses).toHaveLength(before + 1);
});

it("takes another cluster's leader for none", () => {
  const { ask, repeat, censuses } = client();
  ask("orders", nodes, "n1");
  repeat(750, () => ask("orders", nodes, "n1", "c2"));
  expect(censuses).toHaveLength(1);
});

it("seeks a majority for a client of the ring only while its requests miss their quorum", () => {
  const { demand, hear } = client();
  const seeksAfter = (end: string): boolean => {
    hear("n1", { type: "ringResponse", end });
    return demand.isSought(null);
  };
  expect(["FORBIDDEN", "outOfReach", "met"].map(seeksAfter)).toEqual([false, true, false]);
});

it("names as many lost routes as are missing, and none that is advertised", () => {
  const addresses = fc.subarray(["a:1", "b:1", "c:1", "[::1]:1", "10.0.0.5:1"], { minLength: 1 });
  fc.assert(
    fc.property(fc.array(addresses, { minLength: 1 }), (infos) => {
      const routes = new Routes();
      for (const urls of infos) routes.note([...urls, "no\naddress", 7]);
      const named = routes.describe("own:1", undefined)?.split("route to ")[1]?.split(", ") ?? [];
      const last = infos.at(-1) ?? [];
      expect(named).toHaveLength(Math.max(...infos.map(({ length }) => length)) - last.length);
      expect(named.filter((url) => last.includes(url))).toEqual([]);
    }),
  );
});
