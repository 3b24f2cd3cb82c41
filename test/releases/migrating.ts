/** Opens copies of the directories of earlier formats, and watches the steps of their migration. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import type { Storage } from "#protocol/ports";
import { storedKey } from "#protocol/operations/stored-key";
import type { Files } from "#services/storage/disk/files";
import { nodeFiles } from "#services/storage/disk/node-files";
import { openStorage } from "#services/node/open-stores";
import { factsOf, fixtures, owner } from "./fixtures.ts";

export const { versions } = factsOf("format-2");
export const original = join(fixtures, "format-2/n1");

export const storeAt = (dir: string, more = {}) => openStorage({ dir, backend: "level", ...owner, ...more });

/** The version of each key of `main`, or what its read says instead. */
export function versionsIn(store: Storage, wanted = versions) {
  const versionOf = (key: string) => {
    const read = store.read("main", storedKey(key));
    return read.kind === "found" ? read.object.version : read.kind;
  };
  return Object.fromEntries(Object.keys(wanted).map((key) => [key, versionOf(key)]));
}

export async function opened(dir: string, more = {}, wanted = versions) {
  const store = storeAt(dir, more);
  const { distrusted } = await store.open();
  const record = store.record("main/n1");
  const found = { versions: versionsIn(store, wanted), trusted: record?.trusted, hasDamage: store.hasDamage?.("main") };
  await store.close();
  return { ...found, distrusted: [...distrusted.keys()], restartWaitMs: record?.restartWaitMs };
}

export const whole = { versions, trusted: true, distrusted: [], hasDamage: false };

export function filesIn(dir: string) {
  const names = readdirSync(dir, { recursive: true, encoding: "utf8" });
  const files = names.filter(
    (name) => statSync(join(dir, name)).isFile() && !/(LOCK|owner\.lock|migrated)$/.test(name),
  );
  return Object.fromEntries(files.map((name) => [name, readFileSync(join(dir, name), "latin1")]));
}

export async function expectMigrated(dir: string, step = "") {
  expect({ step, ...(await opened(dir)) }).toMatchObject({ step, ...whole });
  expect({ step, names: readdirSync(dir).toSorted(), old: filesIn(join(dir, "format-2")) }).toEqual({
    step,
    names: ["closed", "facts.a", "facts.b", "format-2", "high-water", "log", "objects", "owner.lock", "ring"],
    old: filesIn(original),
  });
}

/** The real file system, which calls `onStep` ahead of each change. Writes into one folder of the staging directory count as one. */
export function watched(onStep: (step: string) => void): Files {
  let last = "";
  const before = (step: string) => {
    const folder = /format-3\.tmp\/(new|old|old\/ring)\/(facts|[\dA-Z])[^/]*$/.exec(step)?.[1] ?? "";
    if (folder === "" || folder !== last) onStep(step);
    last = folder;
  };
  const step =
    <A extends [string, ...unknown[]], R>(name: string, call: (...args: A) => Promise<R>) =>
    async (...args: A) => {
      before(`${name} ${args[0]}`);
      return call(...args);
    };
  return {
    ...nodeFiles,
    makeDirectory: step("mkdir", nodeFiles.makeDirectory),
    rename: step("rename", nodeFiles.rename),
    remove: step("remove", nodeFiles.remove),
    open: async (path) => {
      const file = await nodeFiles.open(path);
      return {
        write: async (bytes, at) => (before(`write ${path}`), file.write(bytes, at)),
        writeSync: (bytes, at) => file.writeSync(bytes, at),
        datasync: () => file.datasync(),
        close: () => file.close(),
      };
    },
  };
}
