/** The programs and commands of docs/guides/ACTORS_TUTORIAL.md work as printed, and print what the page shows. */
import { expect, it } from "vitest";
import { blocksOf, PrintedPage } from "#test/support/printed";

/** A reader has run the README's example on the same cluster before the tutorial. */
async function runReadme(page: PrintedPage): Promise<void> {
  page.save("actors.mjs", blocksOf("README.md").find(({ info }) => info === "js actors.mjs")?.text ?? "");
  await page.run("node actors.mjs");
  expect(page.outputs.at(-1)?.output).toBe("expired\n");
}

it("docs/guides/ACTORS_TUTORIAL.md: an order through a crash, a lost answer, a timeout and a change of the code", async () => {
  const page = await PrintedPage.open([["quorate up", "\nready"]]);
  try {
    for (const { info, text } of blocksOf("docs/guides/ACTORS_TUTORIAL.md")) {
      const [kind, name] = info.split(" ");
      if (kind === "sh") {
        await page.run(text);
        if (text.includes("quorate up")) await runReadme(page);
      } else if (kind === "text") expect(page.outputs.at(-1)?.output).toBe(text);
      else if (name !== undefined) page.save(name, text);
    }
    expect(page.outputs.find(({ line }) => line.includes("--test"))?.output).toMatch(/pass 1$/m);
    expect(Object.values(JSON.parse(page.read("charges.json")) as object)).toEqual(["receipt-1"]);
  } finally {
    await page.close();
  }
});
