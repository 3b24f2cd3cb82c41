/** The program and the commands of docs/guides/GETTING_STARTED.md work as printed. */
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
      const [kind, name] = info.split(" ");
      if (kind === "js" && name !== undefined) page.save(name, text);
      // A server runs already.
      else if (!text.startsWith("nats-server")) await page.run(text.replaceAll("npx ", ""));
    }
    expect(page.outputs.find(({ line }) => line.includes("kv get orders count"))?.output).toMatch(/value +\d+/);
  } finally {
    await page.close();
  }
});
