// @module-tag slow
/**
 * A node's files damaged while it is stopped, and the node started again, while the others serve and clients write.
 * Source: PROTOCOL P8, P10, P18.
 *
 * For each damage: it is noticed (or it is none that could matter), who serves meanwhile, how it is mended, and that no wrong or
 * vanished value is ever answered: every call is recorded and judged. With QUORATE_FULL=1 all of them; docs/internals/RELIABILITY.md
 * summarizes the results.
 */
// @module-tag long
import { cpSync, readdirSync, readFileSync, rmSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import type { StoreReport } from "#services/storage/check/findings";
import type { EnsembleClient } from "#services/types/public-types";
import { eventually, findNatsServer, isFull, ProcessCluster } from "#test/support/cluster";
import {
  compact,
  cutFile,
  factFiles,
  flipByte,
  flipIndex,
  flipObjects,
  manifestFile,
  putBack,
  removeCurrent,
  spoilFactFile,
  tableFile,
  walFile,
} from "#test/support/damage";
import { History, RecordedEnsemble } from "#test/support/histories";
import { expectLinearizable } from "#test/support/judge";
import { Load } from "#test/support/load";
import { Operator } from "#test/support/operator";
import { sized } from "#test/support/short-run";

interface Case {
  readonly name: string;
  /** How the node ended before. */
  readonly stop: "SIGTERM" | "SIGKILL";
  /** What it was. */
  readonly was: "leader" | "follower";
  /** The stop waits until the node has completed the turn with this key's value. Damage of the last turn can look like a torn write. */
  readonly completedKey?: string;
  /** `old` is a copy of the directory from an earlier stop. */
  readonly damage: (dir: string, old: string) => unknown;
  /** What the node must say: at its start, or when it comes upon it. Null: nothing, for nothing is lost. */
  readonly noticed: RegExp | null;
  /** It does not start, and what an operator puts back mends it. */
  readonly isRefused?: true;
  /** `quorate verify` finds nothing: a whole directory of another time agrees with itself. */
  readonly isUnseen?: true;
  readonly inShort?: true;
}

/** Of a key that is written once. */
const row = { ensemble: "demo", key: "base 10" } as const;
const baseKeys = Array.from({ length: 150 }, (_, index) => `base ${index}`);

/** Returns the offset of a frame that was written since the node's last start, and is not the last one. */
function recentFrame(dir: string): number {
  const bytes = readFileSync(walFile(dir));
  return bytes.lastIndexOf("QLOG", bytes.lastIndexOf("QLOG") - 1);
}

const cases: readonly Case[] = [
  {
    name: "a byte of the log",
    stop: "SIGKILL",
    was: "leader",
    // The last turn may never have been acknowledged.
    damage: (dir) => flipByte(walFile(dir), recentFrame(dir) + 44),
    noticed: /turn \d+ is missing from the log/,
    inShort: true,
  },
  {
    name: "the log cut short",
    stop: "SIGKILL",
    was: "follower",
    damage: (dir) => truncateSync(walFile(dir), recentFrame(dir) + 44),
    noticed: /the log ends at turn \d+, and lacks turn \d+/,
  },
  {
    name: "a value in the log",
    stop: "SIGKILL",
    was: "follower",
    completedKey: "base 70",
    damage: (dir) => flipByte(walFile(dir), readFileSync(walFile(dir)).lastIndexOf(" base 70 ")),
    noticed: /an object of demo is damaged in the log/,
  },
  {
    name: "a byte of a table's data",
    stop: "SIGTERM",
    was: "follower",
    damage: async (dir) => {
      await compact(dir);
      flipByte(await tableFile(dir), 5000);
    },
    noticed: /the object store is damaged \(\d+\.ldb: a data block fails its checksum\)/,
  },
  {
    name: "a byte of a table's index",
    stop: "SIGKILL",
    was: "leader",
    damage: async (dir) => {
      await compact(dir);
      flipByte(await tableFile(dir), -60);
    },
    noticed: /the object store is damaged \(\d+\.ldb: the index/,
  },
  {
    name: "the manifest cut in half",
    stop: "SIGKILL",
    was: "follower",
    damage: async (dir) => cutFile(await manifestFile(dir), 0.5),
    noticed: /could not be opened|is missing|does not continue/,
  },
  {
    name: "a byte of the manifest",
    stop: "SIGTERM",
    was: "leader",
    damage: async (dir) => flipByte(await manifestFile(dir), 20),
    noticed: /could not be opened/,
  },
  {
    name: "CURRENT removed",
    stop: "SIGTERM",
    was: "leader",
    damage: removeCurrent,
    noticed: /could not be opened/,
  },
  {
    name: "the object store removed",
    stop: "SIGKILL",
    was: "follower",
    damage: (dir) => rmSync(join(dir, "objects"), { recursive: true }),
    noticed: /could not be opened/,
  },
  {
    name: "a byte of one copy in facts.a",
    stop: "SIGKILL",
    was: "leader",
    damage: (dir) => flipByte(join(dir, "facts.a"), 40),
    noticed: /copy 1 in .*facts\.a does not verify/,
  },
  {
    name: "facts.b cut to a third",
    stop: "SIGTERM",
    was: "follower",
    damage: (dir) => cutFile(join(dir, "facts.b"), 1 / 3),
    noticed: /copy \d in .*facts\.b does not verify/,
  },
  {
    name: "a byte of all four copies of the facts",
    stop: "SIGTERM",
    was: "leader",
    damage: (dir) => factFiles(dir).forEach(spoilFactFile),
    noticed: /none of the four copies/,
    isRefused: true,
    inShort: true,
  },
  {
    name: "both fact files cut",
    stop: "SIGKILL",
    was: "follower",
    damage: (dir) => factFiles(dir).forEach((path) => cutFile(path, 0.002)),
    noticed: /none of the four copies/,
    isRefused: true,
  },
  {
    name: "an old copy of the facts",
    stop: "SIGKILL",
    was: "leader",
    damage: (dir, old) => factFiles(dir).forEach((path) => cpSync(path.replace(dir, old), path)),
    noticed: /the files were put back from a copy or damaged/,
    isRefused: true,
  },
  {
    name: "a shard of the index",
    stop: "SIGKILL",
    was: "follower",
    damage: (dir) => flipIndex(dir, { ...row, part: "shard" }),
    noticed: /chunk \d+ of the stored index is damaged; its parity has restored it/,
    inShort: true,
  },
  {
    name: "a chunk of the index",
    stop: "SIGTERM",
    was: "leader",
    damage: (dir) => flipIndex(dir, { ...row, part: "chunk" }),
    noticed: /chunk \d+ of the stored index is damaged; the (log has restored the index|index was rebuilt)/,
  },
  {
    name: "a row of the index, with checksums that fit",
    stop: "SIGTERM",
    was: "leader",
    damage: (dir) => flipIndex(dir, { ...row, part: "row" }),
    noticed: /the object is not the one that the tree names|an object of demo is damaged|the stored index/,
  },
  {
    name: "objects",
    stop: "SIGTERM",
    was: "leader",
    damage: (dir) => flipObjects(dir, "demo", baseKeys.slice(0, 20)),
    noticed: /object .*: the object's record fails its checksum|an object of demo is damaged/,
  },
  {
    name: "an old copy of the log",
    stop: "SIGKILL",
    was: "follower",
    damage: (dir, old) => putBack(join(old, "log"), join(dir, "log")),
    noticed: /the log does not continue the object store/,
  },
  {
    name: "an old copy of the whole directory",
    stop: "SIGKILL",
    was: "leader",
    damage: (dir, old) => putBack(old, dir),
    noticed: /the data directory of n1 is an old copy/,
    isUnseen: true,
    isRefused: true,
  },
  {
    name: "the high-water mark removed",
    stop: "SIGKILL",
    was: "follower",
    damage: (dir) => rmSync(join(dir, "high-water")),
    noticed: null,
  },
];

const [subject, ...others] = ["n1", "n2", "n3"];
const rows: string[][] = [
  [
    "damage",
    "stopped by",
    "noticed at the start, or when it was come upon",
    "`quorate verify`",
    "served meanwhile",
    "mended",
    "trusted after, ms",
  ],
  Array.from({ length: 7 }, () => "---"),
];

describe.skipIf(findNatsServer() === undefined)("files damaged while their node is stopped", () => {
  let cluster: ProcessCluster;
  let operator: Operator;
  let ensemble: EnsembleClient<string>;
  let load: Load;
  const history = new History();
  const written = new Map<string, string>();
  let writes = 0;

  const dirOf = (node: string): string => join(cluster.directory, node);
  const copyOf = (name: string): string => join(cluster.directory, `copy-${name}`);

  /** Known values in part of the keys, so that each stop has something new and something old on disk. */
  async function writeBase(keys: readonly string[]): Promise<void> {
    await Promise.all(
      keys.map(async (key, index) => {
        const recorded = new RecordedEnsemble(ensemble, history, 1000 + index);
        // On a slow machine a leader can change at any time: then another value is written.
        let outcome = "";
        do {
          writes += 1;
          const value = `${key} ${writes} `.repeat(20);
          ({ outcome } = await recorded.put(key, value, { timeoutMs: 30_000 }));
          written.set(key, value);
        } while (outcome !== "ok");
      }),
    );
  }

  /** All of them through the node that leads. */
  async function readBase(): Promise<void> {
    const read = async ([key, value]: readonly [string, string], index: number): Promise<void> => {
      const { entry, code } = await new RecordedEnsemble(ensemble, history, 1000 + index).get(key, {
        timeoutMs: 30_000,
      });
      expect({ key, code, value: entry?.value }).toEqual({ key, code: "", value });
    };
    await Promise.all([...written].map(read));
  }

  async function readAll(): Promise<void> {
    await Promise.all([...history.perKey().keys()].map((key) => history.readBack(ensemble, key)));
  }

  async function isTrusted(node: string): Promise<boolean> {
    const peers = (await cluster.status()).ensembles[cluster.ensemble]?.peers ?? [];
    const peer = peers.find((one) => one.node === node);
    return peer !== undefined && peer.trusted && /^(leading|following)/.test(peer.state);
  }

  /** Whether the subject's log has the key's newest value, and a frame after it. */
  function isCompleted(key: string): boolean {
    const bytes = readFileSync(walFile(dirOf(subject)));
    const at = bytes.lastIndexOf(written.get(key) ?? "");
    return at >= 0 && bytes.includes("QLOG", at);
  }

  async function verify(node: string): Promise<StoreReport> {
    const { stdout } = await cluster.verify(dirOf(node));
    return JSON.parse(stdout) as StoreReport;
  }

  /** What a node said since `from`: the texts of its warnings and errors, and what it ended with. */
  function saidSince(node: string, from: number): string {
    return cluster.log(node).slice(from);
  }

  beforeAll(async () => {
    cluster = await ProcessCluster.start();
    operator = await Operator.connect(cluster);
    ensemble = (await cluster.client()).ensemble<string>(cluster.ensemble);
    await writeBase(baseKeys);
    // A copy from an earlier time, as a backup would hold it.
    await cluster.kill(subject, "SIGTERM");
    cpSync(dirOf(subject), copyOf("old"), { recursive: true });
    cluster.startNode(subject);
    await cluster.allInPlace();
    load = new Load({ history, ensemble, processes: 3, keys: 4, timeoutMs: 4000, pauseMs: 10 });
  });

  // A case that fails can leave a node stopped, and each later one would wait for it until its timeout.
  beforeEach(() => {
    for (const node of cluster.nodes) if (!cluster.isRunning(node)) cluster.startNode(node);
  });

  afterAll(async () => {
    // Prints one table row for each case.
    process.stdout.write(rows.map((row) => `| ${row.join(" | ")} |\n`).join(""));
    await operator?.close();
    await cluster?.stop();
  });

  test.each(cases.filter(({ inShort }) => isFull || inShort === true))(
    "$name ($stop, $was)",
    async ({ name, stop, was, completedKey, damage, noticed, isRefused, isUnseen }) => {
      load.nextKeys();
      await operator.lead(was === "leader" ? subject : (others[0] as string));
      await load.moreWrites(15);
      await writeBase(baseKeys.slice(60, 90));
      if (completedKey !== undefined) await eventually("the turn is completed", () => isCompleted(completedKey));
      await cluster.kill(subject, stop);
      putBack(dirOf(subject), copyOf("stopped"));
      await damage(dirOf(subject), copyOf("old"));
      await load.moreWrites(15);
      const servedBy = await cluster.leader();
      expect(others).toContain(servedBy);
      const report = await verify(subject);
      expect({ name, sound: report.sound }).toEqual({ name, sound: isUnseen === true });

      const from = cluster.log(subject).length;
      const startedMs = performance.now();
      cluster.startNode(subject);
      if (isRefused === true) {
        await eventually(`${subject} refuses`, () => !cluster.isRunning(subject));
        expect(cluster.crashed.splice(0)).toEqual([`${subject} ended with 1`]);
        expect(saidSince(subject, from)).toMatch(/\((CORRUPT|STALE_DATA)\)/);
        putBack(copyOf("stopped"), dirOf(subject));
        cluster.startNode(subject);
      }
      await eventually(`${subject} is trusted again`, () => isTrusted(subject));
      const tookMs = performance.now() - startedMs;
      await operator.lead(subject);
      await readBase();
      // What it came upon only now, it has mended as well.
      await eventually(`${subject} is still trusted`, () => isTrusted(subject));
      const said = saidSince(subject, from);
      if (noticed !== null) expect(said).toMatch(noticed);
      rows.push([
        name,
        stop,
        noticed === null ? "-" : excerpt(said, noticed),
        report.sound ? "-" : [...new Set(report.findings.map(({ part }) => part))].join(", "),
        servedBy,
        isRefused === true ? "refused; put back" : howRepaired(said),
        tookMs.toFixed(0),
      ]);
      expect(cluster.crashed).toEqual([]);
    },
  );

  /** What checksums find. Of lost records, two of three members cannot heal by themselves: docs/internals/decisions/0015. */
  const everywhere: readonly (readonly [name: string, damage: (dir: string, nth: number) => unknown])[] = [
    [
      "bits of different values in the log",
      (dir, nth) => {
        const value = written.get(`base ${60 + nth}`) ?? "";
        for (const name of readdirSync(join(dir, "log"))) {
          const path = join(dir, "log", name);
          const at = readFileSync(path).lastIndexOf(value);
          if (at >= 0) flipByte(path, at);
        }
      },
    ],
    [
      "objects of different keys",
      (dir, nth) =>
        flipObjects(
          dir,
          "demo",
          baseKeys.filter((_, index) => index % 3 === nth),
        ),
    ],
    ["chunks of the index", (dir, nth) => flipIndex(dir, { ...row, key: `base ${10 + nth}`, part: "shard" })],
  ];

  test.each(sized([], everywhere))(
    "all three at once: %s; all values come back while clients write",
    async (name, damage) => {
      const { nodes } = cluster;
      load.nextKeys();
      await operator.lead(subject);
      await writeBase(baseKeys.slice(60, 120));
      // Now each member has each of these values.
      for (const node of nodes) await operator.lead(node);
      const from = nodes.map((node) => cluster.log(node).length);
      for (const node of nodes) await cluster.kill(node, "SIGTERM");
      for (const [nth, node] of nodes.entries()) await damage(dirOf(node), nth);
      for (const node of nodes) expect((await verify(node)).sound).toBe(false);
      const startedMs = performance.now();
      for (const node of nodes) cluster.startNode(node);
      await load.moreWrites(15, 60_000);
      for (const node of nodes) await eventually(`${node} is trusted again`, () => isTrusted(node));
      const tookMs = performance.now() - startedMs;
      for (const node of nodes) {
        await operator.lead(node);
        await readBase();
      }
      const said = nodes.map((node, nth) => saidSince(node, from[nth] as number));
      // What a leader stamps anew is replaced at a follower before anybody has read it.
      const noticed = said.filter((text) =>
        /damage found|"type":"(distrusted|salvaged|indexRestored|valueDamaged)"/.test(text),
      );
      expect(noticed.length).toBeGreaterThanOrEqual(1);
      rows.push([
        `all three: ${name}`,
        "SIGTERM",
        "all",
        "all",
        "nobody",
        howRepaired(said.join("\n")),
        tookMs.toFixed(0),
      ]);
      expect(cluster.crashed).toEqual([]);
    },
  );

  test("in the end nothing was lost, nothing was wrong, and all stores are sound", async () => {
    await load.stop();
    for (const node of [others[0] as string, subject]) {
      await operator.lead(node);
      await readBase();
      await readAll();
    }
    process.stdout.write(`calls: ${JSON.stringify(history.counts())}\n`);
    expectLinearizable(history);
    expect(history.counts()["get CORRUPT"] ?? 0).toBe(0);
    for (const node of cluster.nodes) await cluster.kill(node, "SIGTERM");
    for (const node of cluster.nodes) {
      const { findings } = await verify(node);
      // A damaged frame stays in its file until a compaction, although the index no longer refers to it.
      expect(findings.filter(({ part, severity }) => part !== "log" || severity !== "note")).toEqual([]);
    }
    expect(cluster.crashed).toEqual([]);
  });
});

/** What was said, without what differs from run to run. */
function excerpt(said: string, noticed: RegExp): string {
  const [text = ""] = noticed.exec(said) ?? [];
  const what = /"what":"(.*)/.exec(text)?.[1] ?? text;
  return what
    .replaceAll(/\\"/g, '"')
    .replaceAll(/\/\S*\//g, "")
    .slice(0, 90);
}

function howRepaired(said: string): string {
  const ways: string[] = [];
  if (said.includes('"type":"copyDamaged"')) ways.push("from the other copies");
  if (said.includes('"type":"salvaged"')) ways.push("saved all but the damaged record");
  if (said.includes('"type":"indexRestored"')) ways.push("from the parity or the log");
  if (/object .*"msg":"damage found"/.test(said)) ways.push("key by key, as they were read");
  else if (said.includes('"type":"distrusted"')) ways.push("all verified, exchange");
  return ways.length === 0 ? "by the exchange of every start" : ways.join("; ");
}
