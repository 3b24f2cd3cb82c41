/** The example of docs/guides/COVERAGE.md works as printed, and the command writes the file that is shown. */
import { expect, it } from "vitest";
import { blocksOf, PrintedPage } from "#test/support/printed";

it("docs/guides/COVERAGE.md: the example covers everything once it has payloads", async () => {
  const page = await PrintedPage.open([]);
  try {
    const blocks = blocksOf("docs/guides/COVERAGE.md");
    const [gate, model] = blocks.filter(({ info }) => info === "js");
    page.save("gate.mjs", gate?.text ?? "");
    page.save("gate.model.mjs", model?.text ?? "");
    await page.run("quorate coverage gate.mjs --threshold 100 --out test");
    const shown = blocks.find(({ info }) => info === "js gate.coverage.test.mjs")?.text;
    expect(page.read("test/gate.coverage.test.mjs").trim()).toBe(shown?.trim());
    await page.run("quorate coverage gate.model.mjs --threshold 100");
    await page.run("quorate coverage gate.model.mjs --out test");
    await page.run("quorate coverage gate.model.mjs --out test --check");
    await page.run("quorate coverage gate.model.mjs --mutate --min-score 95");
    page.save("gate.rules.mjs", blocks.find(({ info }) => info === "js gate.rules.mjs")?.text ?? "");
    const violation = blocks.find(({ info }) => info === "text violation")?.text ?? "missing";
    await expect(page.run("quorate coverage gate.rules.mjs")).rejects.toThrow(violation);
  } finally {
    await page.close();
  }
});
