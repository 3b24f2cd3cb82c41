/** The first pages have short sentences, and names that were replaced do not come back. docs/VOCABULARY.md has the words to use. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";

const root = join(import.meta.dirname, "../..");

const longest = 25;

/** Prose only: without code, tables, headings and pictures. Items of a list end a sentence. */
function sentencesOf(markdown: string): string[] {
  const prose = markdown
    .replaceAll(/^```[\s\S]*?^```$/gm, "")
    .replaceAll(/^(?:\||#|!).*$/gm, "\n")
    .replaceAll(/^(?:-|\d+\.) /gm, "\n")
    .replaceAll(/\[([^\]]*)\]\([^)]*\)/g, "$1");
  return prose
    .split(/\n\s*\n|(?<=[.:?!])\s+/)
    .map((sentence) => sentence.trim())
    .filter((sentence) => sentence !== "");
}

const wordsIn = (sentence: string): number => sentence.split(/\s+/).length;

describe("sentences", () => {
  it.each(["README.md", "docs/GETTING_STARTED.md", "docs/OPERATIONS.md"])("of %s are short", (page) => {
    const sentences = sentencesOf(readFileSync(join(root, page), "utf8"));
    expect(sentences.length).toBeGreaterThan(20);
    expect(sentences.filter((sentence) => wordsIn(sentence) > longest)).toEqual([]);
  });

  it("are counted", () => {
    const long = Array.from({ length: 30 }, (_, n) => `word${n}`).join(" ");
    expect(sentencesOf(`# Title\n\nShort one. ${long}.\n\n- an item`).map(wordsIn)).toEqual([2, 30, 2]);
  });
});

/** Each was replaced by the term of the field that stands beside it. */
const replaced: Record<string, string> = {
  haul: "answerFetch, maxReplyBytes",
  countsFrom: "(gone, see decision 0015)",
  debt: "lease promise",
  isPrecious: "mustWriteSaveFile",
  goneOn: "notLeaderAnyMore",
  Surroundings: "UpContext",
  Hearers: "ReplyHandlers",
  Seeker: "LeaderWaiter",
  clusterHeard: "clusterAnswered",
  leaderHeardAt: "leaderContactAt",
  noteHeardFacts: "noteProbedFacts",
  followHeardLeader: "followProbedLeader",
  forgetHeard: "forgetProbedFact",
  hasHeardLeader: "hasHadLeader",
  nothingHeard: "initialLeadership",
  heardFrom: "noteContact",
  heardOf: "noteNode",
  alsoTold: "extraRecipients",
  toldEffect: "describeEffect",
  toldPerTick: "noticesPerTick",
  whenToldToStop: "whenStopRequested",
  ToldCluster: "SyntheticCluster",
  ToldNode: "TracingNode",
  Teller: "SerialClient",
  tellAll: "broadcast",
  tellDamage: "reportDamage",
  tellLeader: "notifyLeaders, logLeader",
  tellMembers: "notifyMembers",
  tellRemoved: "notifyRemoved",
  tellRounds: "removalNotices",
  tellUndelivered: "notifyUndelivered",
  mayTell: "mayTraceMessage",
  nobodyAt: "noPeerAt",
  isNobodyThere: "hasNoNodes",
  isTending: "isSyncingRoot",
  isMendedEverywhere: "isRepairedEverywhere",
  mendsItself: "repairsItself",
  roomTable: "layerTable",
  makeRoom: "evict",
  mostRoom: "maxCapacity",
  [String.raw`\w+PatienceMs`]: "...TimeoutMs",
  patiently: "poll",
  Wish: "ContextTarget",
  planStrangers: "planFreshClients",
  keptOffice: "keptLeadership",
  nobodysGet: "internalGet",
  notMended: "notRepaired",
  tellChange: "sendChange",
  TellGrant: "SendGrant",
  heardAtMs: "contactAtMs",
  hearNodes: "listenToNodes",
  "a first whole": "version 0.1",
};

/** Two entry points of the package offer these. */
const exportedTwice = ["ActorInspection", "InspectActorOptions"];

it("an exported type has a name of its own", () => {
  const places = ["machines", "services", "transport", "visualizer", "coverage", "simulation", "cli"];
  const declaration = String.raw`^export (?:interface|type|class) \K[A-Z]\w*`;
  const { stdout } = spawnSync("git", ["grep", "-ohP", declaration, "--", ...places], { cwd: root, encoding: "utf8" });
  const names = stdout.trim().split("\n");
  expect(names.length).toBeGreaterThan(500);
  const repeated = names.filter((name, index) => names.indexOf(name) !== index);
  expect(repeated.filter((name) => !exportedTwice.includes(name))).toEqual([]);
});

it("replaced words do not occur", () => {
  const words = Object.keys(replaced).map((word) => `\\b${word}`);
  // What earlier releases have written keeps their words.
  const released = [
    ":!visualizer/released-charts/*.json",
    ":!test/fixtures/releases/files",
    ":!test/fixtures/releases/public-api.txt",
  ];
  const places = [".", ":!test/gates/words.test.ts", ":!CHANGELOG.md", ":!package-lock.json", ...released];
  const { stdout } = spawnSync("git", ["grep", "-nP", words.join("|"), "--", ...places], {
    cwd: root,
    encoding: "utf8",
  });
  expect(stdout).toBe("");
});
