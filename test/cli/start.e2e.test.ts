/** What a command loads of Node.js, and where it keeps compiled code. Source: docs/reference/CLI.md, "Compile cache". */
import { execFileSync } from "node:child_process";
import { chmodSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import module from "node:module";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { makeCompileCacheDir } from "#cli/run/compile-cache";

const main = join(import.meta.dirname, "../../dist/cli/main.js");

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "quorate-start-"));
});
afterEach(() => rmSync(home, { recursive: true, force: true }));

const run = (args: string[], env: object = {}): string =>
  execFileSync(process.execPath, args, { env: { HOME: home, ...env }, encoding: "utf8" });

const probe = 'data:text/javascript,process.on("exit", () => console.log(process.moduleLoadList.join()))';

it("quorate/testing loads neither TLS nor V8's tools", () => {
  const loaded = run(["--import", probe, join(main, "../../api/testing.js")]).split(",");
  expect(loaded).toContain("NativeModule crypto");
  expect(loaded.filter((name) => /^NativeModule (tls|v8)$/.test(name))).toEqual([]);
});

it.each(["kv", "node"])("quorate %s starts without the modules for HTTP", (command) => {
  const loaded = run(["--import", probe, main, command, "--help"]).split(",");
  expect(loaded).toContain("NativeModule net");
  expect(loaded.filter((name) => /^NativeModule (.*undici|http2?)$/.test(name))).toEqual([]);
});

it("a client's command fills the cache if Node.js has one, and prints the same from it", () => {
  const first = run([main, "kv", "--help"]);
  const hasFiles = readdirSync(home, { recursive: true, withFileTypes: true }).some((entry) => entry.isFile());
  expect(hasFiles).toBe("enableCompileCache" in module);
  expect(run([main, "kv", "--help"])).toBe(first);
});

it("nothing is kept by a command that loads users' code, or if the cache is turned off", () => {
  run([main, "check", "--help"]);
  run([main, "kv", "--help"], { NODE_DISABLE_COMPILE_CACHE: "1" });
  expect(readdirSync(home)).toEqual([]);
});

it("the cache is private, and is not used below a folder that everyone can write", () => {
  const cache = join(home, ".cache/quorate/compiled");
  expect(makeCompileCacheDir({ HOME: home })).toBe(cache);
  expect(statSync(cache).mode & 0o777).toBe(0o700);
  chmodSync(join(home, ".cache"), 0o777);
  expect(makeCompileCacheDir({ HOME: home })).toBeUndefined();
});

it("a home that is missing, relative or no folder gets no cache", () => {
  writeFileSync(join(home, "file"), "");
  for (const HOME of [join(home, "missing"), relative(".", home), join(home, "file")])
    expect(makeCompileCacheDir({ HOME })).toBeUndefined();
  expect(readdirSync(home)).toEqual(["file"]);
});
