/** The programs of docs/guides/TESTING.md work as printed, and their process ends by itself. */
import { expect, it } from "vitest";
import { blocksOf, PrintedPage } from "#test/support/printed";

it("docs/guides/TESTING.md: the tests of the service pass under node:test", async () => {
  const page = await PrintedPage.open([]);
  try {
    for (const { info, text } of blocksOf("docs/guides/TESTING.md")) {
      const [kind, name] = info.split(" ");
      if (kind === "sh") await page.run(text);
      else if (name !== undefined) page.save(name, text);
    }
    expect(page.outputs.at(-1)?.output).toMatch(/ pass 2\n. fail 0\n/);
  } finally {
    await page.close();
  }
});
