/** `npm run api:update [-- BUILT_CHECKOUT]`: rewrites the committed list of the package's public names. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { listFile, namesOf } from "./names.mjs";
import { installInto } from "./project.mjs";

const dir = mkdtempSync(join(tmpdir(), "quorate-api-"));
try {
  const names = await namesOf(installInto(dir, process.argv[2] ?? "."));
  writeFileSync(listFile, `${names.join("\n")}\n`);
} finally {
  rmSync(dir, { recursive: true, force: true });
}
