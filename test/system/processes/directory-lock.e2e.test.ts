/** One owner for a data directory. Source: docs/internals/decisions/0026-directory-lock.md. The other users run `dist/`: build first. */
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { Worker } from "node:worker_threads";
import { Level } from "level";
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { ownUpDirectory } from "#cli/up/up-lock";
import { readDirectory } from "#services/storage/check/dump";
import { checkStore } from "#services/storage/check/store-check";
import { DirectoryLock } from "#services/storage/lock/directory-lock";
import { openStorage, openVnodes } from "#services/node/open-stores";
import { copyOf, startOn } from "#test/releases/fixtures";
import { fingerprint } from "#test/support/fingerprint";
import { inProcess, openBuiltStore, openLevelOnly } from "./directory-users.ts";

const locked = { code: "LOCKED" };
let root: string;
let dir: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "quorate-owner-"));
  dir = join(root, "nodes", "n1");
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const storeAt = (at: string, more = {}) =>
  openStorage({ dir: at, backend: "level", cluster: "c1", node: "n1", ...more });

async function makeStore(): Promise<void> {
  const store = storeAt(dir);
  await store.open();
  await store.close();
}

/** Runs `work` while a store of this process has the directory. */
async function whileOwned(work: () => Promise<void>): Promise<void> {
  const store = storeAt(dir);
  await store.open();
  try {
    await work();
  } finally {
    await store.close();
  }
}

async function expectAllRefused(at: string): Promise<void> {
  await expect(storeAt(at).open()).rejects.toMatchObject(locked);
  await expect(openVnodes({ dir: at, backend: "level", onLost: vi.fn() }).open()).rejects.toMatchObject(locked);
  await expect(checkStore(at)).rejects.toMatchObject(locked);
  await expect(readDirectory(at)).rejects.toMatchObject(locked);
}

async function inThread() {
  const worker = new Worker(openBuiltStore(dir, 'require("node:worker_threads").parentPort.postMessage'), {
    eval: true,
    execArgv: [],
  });
  onTestFinished(async () => void (await worker.terminate()));
  const [said] = await once(worker, "message");
  return { said: said as string, worker };
}

describe("a directory that has an owner", () => {
  it("refuses every spelling, thread and process, untouched, and LevelDB's lock still holds", () =>
    whileOwned(async () => {
      symlinkSync(dir, join(root, "link"));
      const before = fingerprint(dir);
      const spellings = [dir, `${dir}/`, `${root}/link`, `${root}/link/../n1`, `${dir}/objects/..`, relative(".", dir)];
      for (const spelling of spellings) await expectAllRefused(spelling);
      expect((await inThread()).said).toBe("LOCKED");
      expect((await inProcess(openBuiltStore(dir, "console.log"))).said).toBe("LOCKED");
      expect(fingerprint(dir)).toBe(before);
      expect((await inProcess(openLevelOnly(`${dir}/objects`))).said).toBe("LEVEL_LOCKED");
    }));

  it("stays locked when the owner's process copies it, and the copy is free", () =>
    whileOwned(async () => {
      cpSync(dir, join(root, "copy"), { recursive: true });
      expect((await inProcess(openBuiltStore(dir, "console.log"))).said).toBe("LOCKED");
      expect((await checkStore(join(root, "copy"))).node).toBe("n1");
    }));

  it("stays locked while its node has closed the store to open it again", async () => {
    const lock = new DirectoryLock(dir);
    const release = await lock.hold();
    const store = storeAt(dir, { lock });
    await store.open();
    await store.close();
    await expectAllRefused(dir);
    await store.open();
    await store.close();
    await release();
    await makeStore();
  });

  it("is refused by up, which must not remove it for --fresh", async () => {
    await whileOwned(() => expect(ownUpDirectory(root)).rejects.toMatchObject(locked));
    await (
      await ownUpDirectory(root)
    )();
  });

  it("is refused if the owner has only owner.lock, as one in another container has", async () => {
    await makeStore();
    mkdirSync(join(root, "other"));
    symlinkSync(join(dir, "owner.lock"), join(root, "other", "LOCK"));
    await inProcess(openLevelOnly(join(root, "other")));
    const before = fingerprint(dir);
    await expectAllRefused(dir);
    expect(fingerprint(dir)).toBe(before);
  });

  it("holds owner.lock against other containers, also without a temporary directory", async () => {
    vi.stubEnv("TMPDIR", join(root, "missing"));
    onTestFinished(() => void vi.unstubAllEnvs());
    await whileOwned(async () => {
      mkdirSync(join(root, "other"));
      symlinkSync(join(dir, "owner.lock"), join(root, "other", "LOCK"));
      expect((await inProcess(openLevelOnly(join(root, "other")))).said).toBe("LEVEL_LOCKED");
    });
  });
});

describe("an owner of a version that knows only LevelDB's lock", () => {
  beforeEach(async () => {
    await makeStore();
    rmSync(join(dir, "owner.lock"));
  });

  it("is respected in another process", async () => {
    const owner = await inProcess(openLevelOnly(`${dir}/objects`));
    const before = fingerprint(dir);
    await expectAllRefused(dir);
    expect(fingerprint(dir)).toBe(before);
    await owner.kill();
    await makeStore();
  });

  it("is respected in this process, and keeps its lock", async () => {
    const db = new Level(`${dir}/objects`);
    await db.open();
    writeFileSync(join(dir, "owner"), `${process.pid}\n`);
    await expectAllRefused(`${dir}/`);
    expect((await inProcess(openLevelOnly(`${dir}/objects`))).said).toBe("LEVEL_LOCKED");
    await db.close();
  });
});

describe("starts at the same moment", () => {
  it("have one winner among calls, threads and processes", async () => {
    const stores = [storeAt(dir), storeAt(`${dir}/`), storeAt(dir)];
    const others = [inThread(), inProcess(openBuiltStore(dir, "console.log"))].map(async (one) => (await one).said);
    const own = stores.map((store) =>
      store.open().then(
        () => "opened",
        (error: { code: string }) => error.code,
      ),
    );
    const outcomes = await Promise.all([...others, ...own]);
    await Promise.all(stores.map((store) => store.close()));
    expect(outcomes.toSorted()).toEqual(["LOCKED", "LOCKED", "LOCKED", "LOCKED", "opened"]);
  });
});

describe("no lock is left", () => {
  it("by a process that is killed", async () => {
    const owner = await inProcess(openBuiltStore(dir, "console.log"));
    await expect(storeAt(dir).open()).rejects.toMatchObject(locked);
    await owner.kill();
    expect(existsSync(join(dir, "owner"))).toBe(true);
    await makeStore();
  });

  it("by a thread that is terminated", async () => {
    const { worker } = await inThread();
    await expectAllRefused(dir);
    await worker.terminate();
    await makeStore();
  });

  it("by a node that has stopped, whose second start was refused", async () => {
    const dataDir = copyOf("format-3");
    const first = await startOn(dataDir);
    await expect(startOn(`${dataDir}/`)).rejects.toMatchObject(locked);
    await first.client.ensemble("main").put("late", 1);
    await first.stop();
    const { client } = await startOn(dataDir);
    expect(await client.ensemble("main").get("late")).toMatchObject({ value: 1 });
  });

  it("by an open that fails", async () => {
    await makeStore();
    await expect(storeAt(dir, { node: "n2" }).open()).rejects.toMatchObject({ code: "CONFIG" });
    await makeStore();
  });
});
