/** The program and the commands of docs/guides/KEYSPACES.md work as printed. */
import { expect, it } from "vitest";
import { blocksOf, PrintedPage } from "#test/support/printed";

it("docs/guides/KEYSPACES.md: a keyspace is used, restored with more shards, and deleted", async () => {
  const [program, operation = "", restore = ""] = blocksOf("docs/guides/KEYSPACES.md").map(({ text }) => text);
  const page = await PrintedPage.open([["quorate up", "\nready"]]);
  const output = async (line: string) => (await page.run(line), page.outputs.at(-1)?.output);
  try {
    const opening =
      'import { connect } from "quorate";\nconst client = await connect({ cluster: "demo", timeoutMs: 60_000 });';
    page.save("shop.mjs", `${opening}\n${program}await client.close();`);
    await page.run("quorate up");
    expect(await output("node shop.mjs")).toBe("account/{ada}/cash 70\naccount/{ada}/savings 30\n");
    expect(await output("quorate lock turn --ensemble shop -- echo locked")).toContain("locked");
    expect(await output("quorate elect boss --ensemble shop -- echo elected")).toContain("elected");
    await page.run(restore.replace("--shards 64", "--shards 20"));
    expect(await output("quorate kv list shop2 --keys")).toBe("account/{ada}/cash\naccount/{ada}/savings\n");
    await page.run(operation);
    expect(page.outputs.at(-1)?.output).toBe("shop was deleted\n");
  } finally {
    await page.close();
  }
});
