/** What the inspector answers to the tab "Keys". */
import { expect, it } from "vitest";
import { kvCommands } from "#cli/inspect/inspector-commands";
import { allowed, runCommand } from "#visualizer/server/commands";
import { useTestCluster } from "#test/support/test-cluster";

const cluster = useTestCluster("shop");

it("shows a long integer as a number, and only with --show-values", async () => {
  const commands = allowed(kvCommands(await cluster().connect()), true);
  const typed = '{"id":9007199254740993}';
  const run = (name: string, args: object, values: boolean) =>
    runCommand(commands, { type: "command", id: 1, name, args: { ensemble: "shop", ...args } }, values, () => {});
  await run("kv.put", { key: "k", typed }, true);
  expect(await run("kv.get", { key: "k" }, true)).toMatchObject({ text: typed });
  const hidden = [await run("kv.get", { key: "k" }, false), await run("kv.list", { prefix: "" }, false)];
  expect(JSON.stringify(hidden)).not.toContain("9007199254740993");
});
