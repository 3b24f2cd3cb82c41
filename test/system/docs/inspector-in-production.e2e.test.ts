/** The guide's code for a browser leaves nothing in a production build. Source: docs/guides/INSPECTOR.md, "In a browser". */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "vite";
import { expect, it, onTestFinished, vi } from "vitest";
import { blocksOf } from "#test/support/printed";

const snippets = blocksOf("docs/guides/INSPECTOR.md").filter(({ text }) => text.includes("VITE_INSPECTOR"));
const declarations = "const { door, useMachine, useEffect } = window;";

it.each([
  ["plain", 0, ""],
  ["React", 1, 'import { inspectActor } from "quorate/inspector/browser";'],
])("the %s example ships neither the key nor the client", async (_, at, imports) => {
  // Inside the package, so that "quorate" means this build.
  const root = mkdtempSync(join(import.meta.dirname, "../../../dist/.production-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  // Vite takes `DEV` from this variable, which vitest has set.
  vi.stubEnv("NODE_ENV", "production");
  onTestFinished(() => void vi.unstubAllEnvs());
  writeFileSync(join(root, ".env.local"), "VITE_INSPECTOR=ws://127.0.0.1:1/application?token=lasting-key\n");
  writeFileSync(join(root, "index.html"), '<script type="module" src="./main.js"></script>');
  writeFileSync(join(root, "main.js"), `${imports} ${declarations} console.log("built");\n${snippets[at]!.text}`);
  await build({ root, configFile: false, logLevel: "warn" });
  const assets = join(root, "dist/assets");
  const shipped = readdirSync(assets).map((name) => readFileSync(join(assets, name), "utf8"));
  expect(shipped.join()).toContain("built");
  expect(shipped.join().match(/lasting-key|WebSocket|\(cannot be read\)/g)).toBeNull();
});
