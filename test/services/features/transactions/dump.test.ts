/** A node can stop between a commit's record and its keys. A dump of its directory has the whole commit. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { systemClock } from "#api/wiring/system-ports";
import { commitRecordKey, encodeCommitRecord } from "#protocol/operations/commit";
import { initialFact, noPromise } from "#protocol/consensus/fact";
import { readDirectory } from "#services/storage/check/dump";
import { contentHash } from "#services/storage/objects/content-hash";
import { openStorage } from "#services/node/open-stores";
import { objectOf, quietOutbox } from "../../runtime/fakes.ts";

it("applies each recorded write whose key is older or absent", async () => {
  const dir = mkdtempSync(join(tmpdir(), "quorate-dump-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const storage = openStorage({ dir, cluster: "c", node: "n1", backend: "level" });
  await storage.open();
  const outbox = quietOutbox(storage, systemClock);
  outbox.saveRecord("demo/n1", { promised: noPromise, fact: initialFact(["n1"]), trusted: true, restartWaitMs: 0 });
  const value = encodeCommitRecord([
    ...["older", "absent", "newer"].map((key) => objectOf(key, 1, 5, "recorded")),
    objectOf("deleted", 1, 5, null),
  ]);
  const record = { ...objectOf(commitRecordKey, 1, 6), value, hash: contentHash(commitRecordKey, "1.6", value) };
  for (const object of [record, objectOf("older", 1, 1), objectOf("deleted", 1, 2), objectOf("newer", 1, 7, "later")])
    outbox.writeObject("demo", object);
  await outbox.drained();
  await storage.close();

  const directory = await readDirectory(dir);
  const found: Record<string, string> = {};
  for await (const item of directory.read()) if ("key" in item) found[item.key] = Buffer.from(item.value).toString();
  await directory.close();
  expect(found).toEqual({ older: "recorded", absent: "recorded", newer: "later" });
});
