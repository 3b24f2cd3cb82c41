/** `npm run api:update [-- BUILT_CHECKOUT]`: adds the package's new public names to the committed list. It never removes one. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { compare, listedNames, listFile } from "./names.mjs";
import { installInto } from "./project.mjs";

const dir = mkdtempSync(join(tmpdir(), "quorate-api-"));
try {
  const listed = listedNames();
  const { gone, unlisted } = await compare(installInto(dir, process.argv[2] ?? "."), listed);
  writeFileSync(listFile, `${[...listed, ...unlisted].sort((a, b) => (a < b ? -1 : 1)).join("\n")}\n`);
  console.log(`added ${unlisted.length} names to ${listFile}`);
  for (const name of gone) console.error(`the package lacks: ${name}`);
  process.exitCode = gone.length > 0 ? 1 : 0;
} finally {
  rmSync(dir, { recursive: true, force: true });
}
