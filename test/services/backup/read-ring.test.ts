/** A backup has the newest write of each key of the ring, or says what it lacks. Scripted pages give each race and each loss on demand. */
import { describe, expect, it, vi } from "vitest";
import { openRing, type RingSurvey, surveyRing } from "#services/backup/read-ring";
import { QuorateError } from "#common/errors";
import { maxPartitions } from "#protocol/ring/ring";
import { encodeRingKey } from "#protocol/ring/ring-key";
import type { RingEntry, RingPage } from "#protocol/ring/ring-transfer";
import { RingBackupCalls } from "#services/ring/client/ring-backup";
import { segmentOf } from "#services/ring/replica/layout";
import { collect } from "../transfer/sources.ts";
import { jumpingClock, recordingJob } from "./jobs.ts";

type Answer = Partial<RingPage> | null;
/** @param count how often this node has been asked before. */
type Script = (node: string, range: number, after: string, count: number) => Answer;

const three = ["n1", "n2", "n3"];

function write(name: string, ms = 1, value: string | null = `${name}${ms}`, n = 3): RingEntry {
  const key = Buffer.from(encodeRingKey({ bucket: "b", key: name })).toString("latin1");
  return { key, value: value === null ? null : Buffer.from(value), stamp: { ms, count: 0, writer: "c" }, n };
}

function scripted(script: Script) {
  const scans: { node: string; range: number; timeoutMs: number }[] = [];
  const scan = async (node: string, range: number, after: string, timeoutMs: number) => {
    const answer = script(node, range, after, scans.filter((one) => one.node === node).length);
    if (scans.push({ node, range, timeoutMs }) > 500) throw new Error("the scans do not end");
    return answer && { end: "last", message: "", ring: 7, nodes: three, partitions: 1, entries: [], ...answer };
  };
  return { scans, calls: { scan } as unknown as RingBackupCalls };
}

function backUp(script: Script, survey: Partial<RingSurvey> = {}, timeoutMs = 300) {
  const clock = jumpingClock();
  const { scans, calls } = scripted(script);
  const gaps: string[] = [];
  const options = { gaps: { add: (text: string) => gaps.push(text) } as never };
  const opened = openRing(
    { calls, nodes: three, silent: [], isEmpty: false, ...survey },
    options,
    recordingJob({ clock, timeoutMs }),
  );
  const found = opened.then(async (ring) =>
    typeof ring === "string"
      ? ring
      : (await collect(ring))
          .map(({ value, n }) => `${Buffer.from(String(value), "base64").toString()} n=${n}`)
          .toSorted(),
  );
  return { found, gaps, scans, clock };
}

const lacking = (node: string) => expect.stringContaining(`${node} is down or lacks data`);
const one = { entries: [write("a")] };

describe("a ring", () => {
  const segment = (entry: RingEntry) => segmentOf(entry.key);
  /** Each node has the given entries in each of its ranges, and gives them in pages. */
  const paged =
    (stores: Record<string, RingEntry[][]>, size: (node: string) => number): Script =>
    (node, range, after) => {
      const all = (stores[node]?.[range] ?? []).toSorted((x, y) => segment(x) - segment(y) || (x.key < y.key ? -1 : 1));
      const bound = Object.values(stores)
        .flat(2)
        .find(({ key }) => key === after);
      const rest = all.filter(
        (entry) => bound === undefined || (segment(entry) - segment(bound) || Number(entry.key > after)) > 0,
      );
      return {
        partitions: 2,
        entries: rest.slice(0, size(node)),
        end: rest.length > size(node) ? "more" : "last",
      };
    };

  it.each([1, 2, 3, 9])("gives the newest write of each key once, and no deletion, with pages of %d", async (size) => {
    const stores = {
      n1: [[write("a", 2), write("b"), write("c", 1, "c1", 5), write("d"), write("e"), write("f")], [write("y")]],
      n2: [[write("a"), write("c", 3), write("d", 2, null), write("f", 2)], []],
      n3: [[write("b", 2)], [write("z")]],
    };
    const { found, gaps } = backUp(paged(stores, (node) => (node === "n2" ? size + 1 : size)));
    expect(await found).toEqual(["a2 n=3", "b2 n=3", "c3 n=5", "e1 n=3", "f2 n=3", "y1 n=3", "z1 n=3"]);
    expect(gaps).toEqual([]);
  });

  it("is empty if it has only deletions", async () => {
    expect(await backUp(() => ({ entries: [write("a", 1, null)] })).found).toBe("empty");
  });
});

describe("a node that gives no page", () => {
  it.each([
    [2, 4, []],
    [3, 3, [lacking("n3")]],
  ])("%d times is asked %d times in a ring of two ranges", async (silences, asked, expected) => {
    const { found, gaps, scans } = backUp(
      (node, range, _, count) =>
        node === "n3" && count < silences ? null : { partitions: 2, ...(range === 0 && one) },
      {},
      60_000,
    );
    expect([await found, gaps]).toEqual([["a1 n=3"], expected]);
    expect(scans.filter(({ node }) => node === "n3").map(({ timeoutMs }) => timeoutMs)).toEqual(
      Array(asked).fill(2000),
    );
  });

  it.each([
    [["n2", "n3"], "n2, n3"],
    [three, "n1, n2, n3"],
  ])("fails the backup at once, if these are silent: %j", async (silent, names) => {
    const { found, clock } = backUp((node) => (silent.includes(node) ? null : one));
    await expect(found).rejects.toMatchObject({
      code: "UNAVAILABLE",
      message: expect.stringContaining(`because ${names} cannot give all their data: no backup was written`),
    });
    expect(clock.nowMs).toBe(0);
  });

  it("fails the backup if it is the only one", async () => {
    await expect(backUp(() => null, { nodes: ["n1"] }).found).rejects.toThrow("n1 cannot give all their data");
  });
});

describe("pages that do not cover the ring", () => {
  const flawed = { message: "it is being refilled" };

  it("are enough if only one node lacks data, which is named", async () => {
    const { found, gaps } = backUp((node) => (node === "n2" ? flawed : one));
    expect([await found, gaps]).toEqual([["a1 n=3"], [lacking("n2")]]);
  });

  const cases: [string, (node: string) => Answer, string][] = [
    ["two nodes lack data", (node) => (node === "n1" ? {} : flawed), "n2, n3 cannot give"],
    ["a node is not ready", (node) => (node === "n2" ? { end: "UNAVAILABLE", ...flawed } : {}), "n2 cannot give"],
    ["the nodes know different rings", (node) => (node === "n2" ? { ring: 8 } : {}), "its nodes keep changing"],
  ];

  it.each(cases)("are asked for again if %s", async (_, first) => {
    const { found, gaps, clock } = backUp((node, _range, _after, count) => (count === 0 ? first(node) : one));
    expect([await found, gaps, clock.nowMs]).toEqual([["a1 n=3"], [], 100]);
  });

  it.each(cases)("fail the backup at its timeout if %s", async (_, always, why) => {
    const { found, clock } = backUp(always);
    await expect(found).rejects.toThrow(why);
    expect(clock.nowMs).toBe(300);
  });

  it("are asked for again if one node is down, until another one has its data", async () => {
    const { found, gaps } = backUp((node, _range, _after, count) =>
      node === "n3" ? null : count === 0 ? flawed : one,
    );
    expect([await found, gaps]).toEqual([["a1 n=3"], [lacking("n3")]]);
  });

  it("are completed by a node that only the pages name", async () => {
    const { found, gaps } = backUp((node) => ({ nodes: [...three, "n4"], ...(node === "n4" && one) }));
    expect([await found, gaps]).toEqual([["a1 n=3"], []]);
  });
});

describe("a ring that is not read", () => {
  it.each<[Partial<RingSurvey>, unknown, unknown[]]>([
    [{ isEmpty: true, silent: ["n3"] }, "empty", [lacking("n3")]],
    [{ silent: three }, ["a1 n=3"], []],
  ])("after the survey %j gives %j", async (survey, result, expected) => {
    const { found, gaps } = backUp(() => one, survey);
    expect([await found, gaps]).toEqual([result, expected]);
  });

  it("fails the backup if the user may not read it, and after any other error", async () => {
    const { found } = backUp((node) => (node === "n2" ? { end: "FORBIDDEN", message: "no right" } : one));
    await expect(found).rejects.toMatchObject({
      code: "FORBIDDEN",
      message: expect.stringMatching(/^no right\. .*add <noRing>$/),
    });
    const error = new QuorateError("CLOSED", "closed");
    const failing = backUp(() => {
      throw error;
    });
    await expect(failing.found).rejects.toBe(error);
  });
});

describe("the survey", () => {
  const idle = { state: "ready", keys: 0 };
  const all = { n1: idle, n2: idle, n3: idle };

  it.each<[string, { ring?: object; nodes?: string[]; answering?: string[]; page?: Answer }, Partial<RingSurvey>]>([
    ["no node has a key", {}, { isEmpty: true }],
    ["one node has a key", { ring: { ...all, n2: { ...idle, keys: 1 } } }, {}],
    ["one node is loading", { ring: { ...all, n2: { state: "loading", keys: 0 } }, page: { end: "UNAVAILABLE" } }, {}],
    ["one node has the old layout", { ring: { ...all, n2: { state: "disabled", keys: 0 } } }, {}],
    [
      "one node is silent",
      { ring: { n1: idle, n2: idle }, answering: ["n1", "n2"] },
      { silent: ["n3"], isEmpty: true },
    ],
    [
      "half of the nodes are silent",
      { nodes: ["n1", "n2"], ring: { n1: idle }, answering: ["n1"], page: null },
      { nodes: ["n1", "n2"], silent: ["n2"] },
    ],
    ["a node outside the cluster has a key", { ring: { ...all, n9: { ...idle, keys: 1 } } }, { isEmpty: true }],
    [
      "the pages name another node",
      { page: { nodes: ["n4"] } },
      { nodes: [...three, "n4"], silent: ["n4"], isEmpty: true },
    ],
  ])("sees that %s", async (_, { ring = all, nodes = three, answering = three, page = {} }, expected) => {
    const { calls, scans } = scripted(() => page);
    vi.spyOn(RingBackupCalls, "of").mockReturnValue(calls);
    const status = { nodes, ring, versions: Object.fromEntries(answering.map((node) => [node, null])) };
    const survey = await surveyRing({} as never, status as never, recordingJob());
    expect(survey).toEqual({ calls, nodes: three, silent: [], isEmpty: false, ...expected });
    expect(scans[0]).toEqual({ node: "n1", range: maxPartitions - 1, timeoutMs: 2000 });
  });
});
