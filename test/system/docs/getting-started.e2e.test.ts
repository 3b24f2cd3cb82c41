/** The program and the commands of docs/guides/GETTING_STARTED.md work as printed. */
import { join } from "node:path";
import { expect, it } from "vitest";
import { blocksOf, PrintedPage } from "#test/support/printed";
import { useLongTimeouts } from "#test/support/long-timeouts";

useLongTimeouts();

it("docs/guides/GETTING_STARTED.md works from top to bottom", async () => {
  const page = await PrintedPage.open([
    ["quorate node", " ready\n"],
    ["node service.mjs", "counted "],
  ]);
  try {
    for (const { info, text } of blocksOf("docs/guides/GETTING_STARTED.md")) {
      const [, name] = info.split(" ");
      if (name !== undefined) page.save(name, text);
      // A server runs already.
      else if (!text.startsWith("nats-server")) await page.run(text.replaceAll("npx ", ""));
    }
    expect(page.outputs.find(({ line }) => line.includes("kv get orders count"))?.output).toMatch(/value +\d+/);
    const modules = join(import.meta.dirname, "../../../node_modules");
    const options = `--strict --skipLibCheck --module nodenext --types node --typeRoots "${modules}/@types"`;
    await page.run(`node "${modules}/typescript/bin/tsc" ${options} flags.mts`);
    await page.run("node flags.mjs");
    expect(page.outputOf("flags.mjs")).toBe("true\n");
  } finally {
    await page.close();
  }
});
