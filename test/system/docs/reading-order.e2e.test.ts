// @module-tag repeats
/**
 * The README and the guides work as printed, in the order of the index. Like a reader, the tests keep one folder and
 * one cluster, so the data of an earlier page must not break a later one.
 */
import { afterAll, beforeAll, expect, it } from "vitest";
import { blocksOf, PrintedPage } from "#test/support/printed";

let page: PrintedPage;

beforeAll(async () => {
  page = await PrintedPage.open([["quorate up", "\nready"]]);
  await page.run("quorate up");
});
afterAll(() => page.close());

async function output(line: string): Promise<string> {
  await page.run(line);
  return page.outputOf(line);
}

function saveFilesOf(path: string): void {
  for (const { info, text } of blocksOf(path)) {
    const [, name] = info.split(" ");
    if (name !== undefined) page.save(name, text);
  }
}

/** Saves the files of a guide, runs its commands, and compares their output with what it shows. */
async function follow(path: string): Promise<void> {
  for (const { info, text } of blocksOf(path)) {
    const [kind, name] = info.split(" ");
    if (kind === "sh") await page.run(text.replace("quorate up\n", ""));
    else if (kind === "text") expect(page.outputs.at(-1)?.output).toBe(text);
    else if (name !== undefined) page.save(name, text);
  }
}

it("README.md: a transaction, and the command line", async () => {
  saveFilesOf("README.md");
  expect(await output("node example.mjs")).toBe("alice 70\nbob 130\n");
  const commands = blocksOf("README.md").find(({ text }) => text.startsWith("npx quorate kv"));
  await page.run(commands?.text.replaceAll("npx ", "") ?? "");
  expect(page.outputOf("kv get")).toMatch(/balance\D+70\b/);
});

it("docs/guides/TRANSACTIONS.md: a transfer, a unique index, and the command line", async () => {
  const before = page.outputs.length;
  await follow("docs/guides/TRANSACTIONS.md");
  expect(page.outputs).toHaveLength(before + 3);
  expect(page.outputOf("kv commit")).toMatch(/^accounts\/carol +\S+\nusers\/alice +deleted\n$/);
});

it("docs/guides/LOCKS.md: the program, and the command line", async () => {
  await follow("docs/guides/LOCKS.md");
  expect(page.outputOf("report.mjs")).toMatch(/working with token \d+n/);
  expect(page.outputOf("kv get")).toMatch(/value +done/);
  // The output includes stderr, where the command reports a grant that is slow to arrive.
  expect(page.outputOf("lock backup")).toMatch(/^(waiting for the lock backup\n)?only one machine does this\n$/);
});

it("docs/guides/HISTORY.md: the program, and the command line", async () => {
  await follow("docs/guides/HISTORY.md");
  expect(page.outputOf("flags.mjs")).toBe("put false any\nput true any\ndelete undefined any\n");
  expect(page.outputOf("kv history")).toMatch(/any +put +\S+ +true\n.* any +delete\n$/);
});

it("docs/guides/LISTS.md: the program, and the command line", async () => {
  await follow("docs/guides/LISTS.md");
  expect(page.outputOf("jobs.mjs")).toBe(
    "jobs/build open\njobs/clean open\njobs/paint open\nchanged: jobs/paint done\ndone\n",
  );
  expect(page.outputOf("kv list")).toBe("jobs/build\njobs/clean\njobs/paint\n");
});

it("docs/guides/ACTORS_TUTORIAL.md: an order through a crash, a lost answer, a timeout, a change of the code and a refund", async () => {
  await follow("docs/guides/ACTORS_TUTORIAL.md");
  expect(page.outputOf("--test")).toMatch(/pass 1$/m);
  expect(page.outputOf("actors check")).toContain("all 3 stored actors can continue");
  expect(page.outputOf("actors drops")).toMatch(/actor +4712\npromise +charge/);
  expect(Object.values(JSON.parse(page.read("charges.json")) as object)).toEqual(["receipt-1"]);
});

it("docs/guides/ACTORS.md: a timer fires", async () => {
  saveFilesOf("docs/guides/ACTORS.md");
  expect(await output("node actors.mjs")).toBe("expired\n");
});

it("docs/guides/KEYSPACES.md: a keyspace is used, restored with more shards, and deleted", async () => {
  await follow("docs/guides/KEYSPACES.md");
  expect(page.outputOf("shop.mjs")).toBe("account/{ada}/cash 70\naccount/{ada}/savings 30\n");
  expect(page.outputOf("delete-keyspace")).toBe("shop was deleted\n");
  expect(await output("quorate kv list shop2 --keys")).toBe("account/{ada}/cash\naccount/{ada}/savings\n");
  expect(await output("quorate lock turn --ensemble shop2 -- echo locked")).toContain("locked");
  expect(await output("quorate elect boss --ensemble shop2 -- echo elected")).toContain("elected");
});

it("docs/reference/API.md: the calls for one key leave nothing behind", async () => {
  saveFilesOf("docs/reference/API.md");
  await page.run("node stock.mjs");
  expect(await output("quorate kv get demo pens --json")).toBe("null\n");
});
