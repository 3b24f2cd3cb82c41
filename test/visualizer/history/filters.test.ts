// @module-tag slow
/** The log and the sequence filter before they limit. Source: docs/reference/INSPECTOR_PAGE.md, "Look into the past". */
import fc from "fast-check";
import { expect, it } from "vitest";
import { sequenceOf } from "#visualizer/cluster/sequence";
import { continuedBy, isSequence } from "#visualizer/history/lines";
import type { LineQuery, LogEntry } from "#visualizer/history/stream";
import type { LiveState } from "#visualizer/server/live-state";
import { search } from "#visualizer/server/search";
import { Script } from "../entries.ts";

const ensembles = ["demo", "second", "root"];

const find = (live: LiveState, query: LineQuery, after = 0) =>
  search({ type: "search", id: 1, query, after }, { live, charts: [], isProgram: false, pause: async () => true });
const sequenceQuery = (name: string, filter: string): LineQuery => ({
  filter,
  lists: "messages",
  owner: { name, isKeyspace: false },
});

/** The script, and beside it a plain list of what each entry should show, which owes nothing to the page's code. */
class Traffic {
  readonly script = new Script();
  readonly plain: { serial: number; ensemble: string; node: string; labels: string[]; isMove?: true }[] = [];
  #req = 0;

  #expect({ serial, record: { node } }: LogEntry, ensemble: string, labels: string[], isMove?: true): void {
    this.plain.push({ serial, ensemble, node, labels, ...(isMove && { isMove }) });
  }

  /** The response is that of a node of 0.10.0, which names neither the ensemble nor the operation. */
  call(ensemble: string, op: string, key: string, code = "ok"): void {
    const req = (this.#req += 1);
    const request = this.script.message("n1", "request", { from: "c", to: "n1", req, ensemble, op, key });
    const data = { from: "n1", to: "c", req, code };
    const response = this.script.record("n1", { ...request.record, n: request.record.n + 1, event: "response", data });
    this.#expect(request, ensemble, [`${op} ${key}`]);
    this.#expect(response, ensemble, [`${code} (${op})`]);
  }

  /** n2 stands for election. Its message reaches n3, whose step arrives first, and does not reach n1. */
  candidacy(ensemble: string, epoch: number): void {
    const req = (this.#req += 1);
    const received = {
      actor: `peer:${ensemble}/n3`,
      event: "prepare",
      cause: `n2:${req}`,
      data: { from: "n2", epoch },
    };
    this.#expect(this.script.record("n3", received), ensemble, [`prepare (epoch ${epoch})`]);
    const sent = ["n1", "n3"].map((to) => [to, req, "prepare"]);
    const move = this.script.move("n2", "election", "prepare", { actor: `peer:${ensemble}/n2`, data: { sent } });
    this.#expect(move, ensemble, ["election → prepare", "prepare"], true);
  }
}

async function labelsOf(live: LiveState, ensemble: string, filter: string): Promise<string[]> {
  return sequenceOf((await find(live, sequenceQuery(ensemble, filter))).entries).rows.map(({ label }) => label);
}

it("finds the put of a quiet ensemble behind those of a busy one, and says where the busy one's list ends", async () => {
  const traffic = new Traffic();
  traffic.call("second", "put", "bob");
  for (let n = 0; n < 1600; n += 1) traffic.call("demo", "put", "alice");
  const live = traffic.script.heard();
  expect(await labelsOf(live, "second", "put")).toEqual(["put bob", "ok (put)"]);
  const { entries, older } = await find(live, sequenceQuery("demo", "put"));
  expect([entries.length, older]).toEqual([3000, entries[0]!.serial - 1]);
});

it("gives each ensemble only its own responses, also if the filter has removed their requests", async () => {
  const traffic = new Traffic();
  for (const ensemble of ["demo", "second", "demo"]) traffic.call(ensemble, "create", "k", "PRECONDITION_FAILED");
  const found = await Promise.all(ensembles.map((name) => labelsOf(traffic.script.heard(), name, "PRECONDITION")));
  expect(found.map(({ length }) => length)).toEqual([2, 1, 0]);
});

it.each(["put alice", "ok (get)", "prepare (epoch 2)"])("finds the row %s by its text", async (label) => {
  const traffic = new Traffic();
  for (const op of ["put", "get"]) traffic.call("demo", op, "alice");
  traffic.candidacy("demo", 2);
  expect(await labelsOf(traffic.script.heard(), "demo", `"${label.replace(/^prepare \((.*)\)$/, "$1")}"`)).toEqual([
    label,
  ]);
});

it("drawn filters over three ensembles give exactly the rows of a plain search, page by page", async () => {
  const traffic = new Traffic();
  const steps = fc.tuple(
    fc.constantFrom("demo", "demo", "demo", "second", "root"),
    fc.nat(9),
    fc.constantFrom("alice", "bob"),
  );
  for (const [ensemble, kind, key] of fc.sample(steps, 13_000))
    if (kind < 5) traffic.candidacy(ensemble, 1 + kind);
    else traffic.call(ensemble, kind < 8 ? "put" : "create", key, kind === 9 ? "PRECONDITION_FAILED" : "ok");
  const live = traffic.script.heard();
  // Each of these is in the data of an entry only if a row of that entry shows it.
  const texts = ["put", "alice", "put bob", "ok (create)", "precondition", "epoch 2", "election → prepare"];
  const word = fc.record({ isNot: fc.boolean(), text: fc.constantFrom(...texts, "node:n1", "node:n3") });
  const lists = fc.constantFrom<LineQuery["lists"]>("messages", "heartbeats", "moves", "steps");
  await fc.assert(
    fc.asyncProperty(
      fc.array(word, { maxLength: 2 }),
      fc.constantFrom(...ensembles),
      lists,
      async (words, name, kind) => {
        const filter = words
          .map(({ isNot, text }) => `${isNot ? "-" : ""}${text.includes(":") ? text : `"${text}"`}`)
          .join(" ");
        const isDrawn = isSequence({ filter, lists: kind });
        const query = isDrawn
          ? { ...sequenceQuery(name, filter), lists: kind }
          : { filter: `${filter} ensemble:${name}`, lists: kind };
        const wanted = traffic.plain.filter(
          ({ ensemble, node, labels, isMove }) =>
            ensemble === name &&
            (kind !== "moves" || isMove || /^(put|create) /.test(labels.join())) &&
            words.every(
              ({ isNot, text }) => (text === `node:${node}` || labels.join().toLowerCase().includes(text)) !== isNot,
            ),
        );
        const shown = new Map<number, string[]>();
        for (let upTo = Infinity; upTo > 0;) {
          const { entries, older } = await find(live, { ...query, ...(upTo < Infinity && { upTo }) });
          for (const { serial } of entries) shown.set(serial, []);
          if (isDrawn) for (const { entry, label } of sequenceOf(entries).rows) shown.get(entry.serial)?.push(label);
          upTo = older;
        }
        const rows = [...shown].sort(([a], [b]) => a - b).map(([serial, labels]) => `${serial} ${labels.join()}`);
        expect(rows).toEqual(wanted.map(({ serial, labels }) => `${serial} ${isDrawn ? labels.join() : ""}`));
      },
    ),
    {
      numRuns: 12,
      endOnFailure: true,
      examples: [
        [[], "demo", "messages"],
        [[], "demo", "steps"],
      ],
    },
  );
});

it("moves the row of a message that was under way at one search to its receipt by the next", async () => {
  const script = new Script();
  script.record("n1", { data: { sent: [["n2", 7, "prepare"]] } });
  const query = sequenceQuery("demo", "");
  const earlier = await find(script.heard(), query);
  script.record("n2", { event: "prepare", cause: "n1:7", data: { from: "n1" } });
  const later = continuedBy(query, earlier, await find(script.heard(), query, earlier.serial));
  const rowsOf = ({ entries }: typeof earlier) =>
    sequenceOf(entries).rows.map(({ entry, isUnseen }) => [entry.serial, isUnseen]);
  expect([rowsOf(earlier), rowsOf(later)]).toEqual([[[1, true]], [[2, false]]]);
});
