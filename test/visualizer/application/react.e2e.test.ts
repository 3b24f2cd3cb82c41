/** A React application under StrictMode, which stops each actor once. Source: docs/guides/INSPECTOR.md, "In a browser". */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build, preview } from "vite";
import { expect, it, onTestFinished } from "vitest";
import { findChromium, launchChromium } from "#test/support/chromium";
import { startInspect } from "../inspect-process.ts";

const application = `<div></div><script type="module">
  import { useMachine } from "@xstate/react";
  import { inspectActor } from "quorate/inspector/browser";
  import { createElement as h, StrictMode, useEffect, useState } from "react";
  import { createRoot } from "react-dom/client";
  import { createMachine } from "xstate";
  const toggle = (id, more) =>
    createMachine({ id, initial: "off", states: { off: { on: { flip: "on" } }, on: { on: { flip: "off" } } }, ...more });
  const machines = { hall: toggle("hall"), lamp: toggle("lamp", { invoke: { id: "bulb", src: toggle("bulb") } }) };
  window.effects = 0;
  function Switch({ name }) {
    const [snapshot, send, actor] = useMachine(machines[name]);
    useEffect(() => {
      window.effects += 1;
      const inspection = inspectActor(actor, { server: location.hash.slice(1) });
      return () => inspection.stop();
    }, [actor]);
    return h("button", { onClick: () => send({ type: "flip" }) }, name + " " + snapshot.value);
  }
  function App() {
    const [hasLamp, setHasLamp] = useState(false);
    const mount = h("button", { onClick: () => setHasLamp(!hasLamp) }, "mount");
    return h("p", null, mount, h(Switch, { name: "hall" }), hasLamp && h(Switch, { name: "lamp" }));
  }
  createRoot(document.querySelector("div")).render(h(StrictMode, null, h(App)));
</script>`;

it.skipIf(findChromium() === undefined)("shows each actor once, and stopped only after its unmount", async () => {
  // Inside the package, "quorate" means this build.
  const root = mkdtempSync(join(import.meta.dirname, "../../../dist/.application-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const inspect = startInspect(["--app"]);
  onTestFinished(() => void inspect.child.kill("SIGTERM"));
  writeFileSync(join(root, "index.html"), application);
  const config = { root, configFile: false, logLevel: "error", preview: { host: "127.0.0.1", port: 0 } } as const;
  // StrictMode acts only in React's development build.
  await build({ ...config, define: { "process.env.NODE_ENV": '"development"' } });
  const site = await preview(config);
  onTestFinished(() => site.close());
  const browser = await launchChromium();
  onTestFinished(() => browser.close());
  const errors: string[] = [];
  browser.context.on("weberror", (error) => errors.push(String(error.error())));
  const [tab, page] = [await browser.context.newPage(), await browser.context.newPage()];
  const press = (name: string) => tab.getByRole("button", { name }).click();
  const actors = () => page.locator("[data-actor] strong").allInnerTexts();
  const log = () => page.locator("[data-log] .way").allInnerTexts();
  await tab.goto(`${site.resolvedUrls?.local[0]}#${await inspect.printed("server")}`);
  await page.goto(await inspect.url);

  // The hall is mounted before the connection is open, and the lamp afterwards.
  await expect.poll(actors).toEqual(["hall"]);
  await press("mount");
  await press("lamp off");
  await expect.poll(log).toEqual(["off → on"]);
  expect([await actors(), await tab.evaluate("effects")]).toEqual([["hall", "lamp", "bulb"], 4]);

  await page.locator('[data-actor="lamp"]').click();
  await page.locator('[data-event="flip"]').click();
  await page.getByRole("button", { name: "Send", exact: true }).click();
  await tab.getByText("lamp off").waitFor();
  await expect.poll(log).toEqual(["on → off", "off → on"]);
  await press("mount");
  await expect.poll(actors).toEqual(["hall"]);
  expect(errors).toEqual([]);
});
