/** Which cluster a command talks to: flags, then --config, then the environment, then the local `quorate up`. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { connectionOf, findTarget, type TargetOptions } from "#cli/input/target";
import { natsTarget } from "#api/wiring/nats-target";

let directory: string;
let config: string;
const before = process.cwd();

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "quorate-target-"));
  process.chdir(directory);
  config = join(directory, "staging.json");
  writeFileSync(config, `\ufeff{ "servers": "nats://file", "cluster": "file", "nats": { "token": "file" } }`);
});

afterEach(() => {
  process.chdir(before);
  rmSync(directory, { recursive: true });
});

function runUp(): void {
  mkdirSync(".quorate");
  writeFileSync(
    ".quorate/up.json",
    JSON.stringify({ pid: 1, nats: { url: "nats://127.0.0.1:5" }, cluster: "up", nodes: [] }),
  );
}

function asked(flags: Partial<TargetOptions>, env: Record<string, string> = {}): string {
  const target = findTarget({ timeout: 1, ...flags }, env);
  const { servers, credentials } = natsTarget(target, env);
  return [target.cluster, ...servers, credentials.token ?? "none"].join(" ");
}

it("a command needs no URL for a cluster that it names, as in docs/guides/GETTING_STARTED.md", () => {
  expect(findTarget({ timeout: 1, cluster: "shop" }, {})).toEqual({ cluster: "shop", timeoutMs: 1 });
  expect(() => asked({})).toThrow("no cluster is known here");
});

it.each([null, false])("tls: %s of the file still counts when the URL has the credentials", (tls) => {
  const flags = { nats: "nats://token@flag", config: JSON.stringify({ nats: { user: "file", tls } }) };
  expect(connectionOf(flags).nats).toEqual({ tls });
});

it("what the user names wins", () => {
  runUp();
  const env = { NATS_URL: "nats://env", QUORATE_CLUSTER: "env", NATS_TOKEN: "env" };
  expect(asked({ nats: "nats://flag@flag", cluster: "flag", config }, env)).toBe("flag nats://flag flag");
  expect(asked({ config }, env)).toBe("file nats://file file");
  expect(asked({}, { ...env, QUORATE_CONFIG: config })).toBe("env nats://env env");
  expect(asked({}, { QUORATE_CONFIG: config })).toBe("file nats://file file");
  expect(asked({}, { NATS_URL: "nats://env" })).toBe("demo nats://env none");
  expect(asked({})).toBe("up nats://127.0.0.1:5 none");
});

it("the local cluster's name is the default on its own server", () => {
  runUp();
  expect(asked({}, { NATS_URL: "nats://env@localhost:5" })).toBe("up nats://localhost:5 env");
});

it("--data is a flag too, and a mistyped one leads to no other cluster", () => {
  runUp();
  expect(asked({ data: ".quorate" }, { NATS_URL: "nats://env" })).toBe("up nats://127.0.0.1:5 none");
  expect(() => asked({ data: ".quorat" }, { NATS_URL: "nats://env" })).toThrow(".quorat/up.json is absent");
});

it("a syntax error in the configuration is located", () => {
  writeFileSync(config, '{\n  "cluster": "shop"\n]');
  expect(() => asked({ config })).toThrow("is not JSON (line 3, column 1)");
});
