/** `quorate node` treats its configuration file like its flags. Source: docs/reference/CLI.md. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import fc from "fast-check";
import { beforeEach, expect, it, vi } from "vitest";
import { runCli } from "#cli/program";
import type { NodeOptions } from "#services/types/public-types";
import { scratch } from "../releases/fixtures.ts";

// A node never removes its handlers of signals, which would keep this process from being stopped.
beforeEach(() => void vi.spyOn(process, "on").mockReturnThis());

/** Runs the command up to the start of its node, and returns the node's options if it gets so far. */
async function attempt(dir: string, node: object, ...flags: string[]): Promise<{ options?: NodeOptions; err: string }> {
  const file = join(dir, "node.json");
  writeFileSync(file, JSON.stringify({ cluster: "kept", user: "ops", node: { name: "n1", data: "data", ...node } }));
  const result: { options?: NodeOptions; err: string } = { err: "" };
  const refuse = (): Promise<never> => Promise.reject(new Error("this test starts no node"));
  const startNode = (options: NodeOptions): Promise<never> => {
    result.options = options;
    return refuse();
  };
  const print = (text: string): void => void (result.err += text);
  const terminal = { out: print, err: print, env: {} };
  await runCli(["node", "--config", file, ...flags], "0", terminal, { connect: refuse, up: refuse, startNode });
  return result;
}

it("a text is accepted in the file exactly if it is as a flag", async () => {
  const dir = scratch();
  const names = fc.constantFrom("name", "data", "zone", "members", "join", "backend", "set", "ensemble");
  const texts = fc.oneof(fc.constantFrom("", " ", "n1,n2", "MEMORY", "tickMs=50", "a=n1"), fc.string());
  await fc.assert(
    fc.asyncProperty(names, texts, async (name, text) => {
      const inFile = await attempt(dir, { [name]: text });
      const asFlag = await attempt(dir, {}, `--${name}=${text}`);
      expect("options" in inFile).toBe("options" in asFlag);
      expect(inFile.err).not.toContain("hidden");
    }),
    {
      examples: [
        ["data", ""],
        ["data", "nats://ops:hidden@host"],
      ],
    },
  );
});

it("an empty directory is refused by its name in the file, unless a flag overrides it", async () => {
  expect((await attempt(scratch(), { data: "" })).err).toMatch(/^error: data in .*node.json takes a directory/);
  expect((await attempt(scratch(), { data: "" }, "--data", "other")).options?.dataDir).toBe("other");
});

it("whatever a file holds, the node gets its options or the error is CONFIG", async () => {
  const dir = scratch();
  const names = fc.constantFrom("name", "data", "zone", "members", "join", "set", "ensemble", "gateway", "x");
  const values = fc.anything({ key: fc.constantFrom("toString", "length", "tickMs", "a"), maxDepth: 3 });
  await fc.assert(
    fc.asyncProperty(names, values, async (name, value) => {
      const { options, err } = await attempt(dir, { [name]: value });
      if (options === undefined) expect(err).toMatch(/\(CONFIG\)\n$|the node needs --/);
    }),
    {
      examples: [
        ["set", { tickMs: { toString: 1 } }],
        ["set", JSON.parse("[".repeat(500) + "]".repeat(500))],
      ],
    },
  );
});

it("the clients' user is no option of the node", async () => {
  const { options } = await attempt(scratch(), {});
  expect(options).toHaveProperty("name", "n1");
  expect(options).not.toHaveProperty("user");
});

it.each([5, true, {}])("a directory of %j is called mistyped, and not missing", async (data) => {
  expect((await attempt(scratch(), { data })).err).toMatch(/^error: data in .* takes a directory as a string/);
});
