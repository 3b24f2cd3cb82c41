/** A node can stop between a commit's record and its keys. A dump of its directory has the whole commit. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { systemClock } from "#api/wiring/system-ports";
import { commitRecordKey, encodeCommitRecord } from "#protocol/operations/commit";
import { encodeReading, expiryClockKey, withExpiry } from "#protocol/operations/expiry";
import { receiptKey } from "#protocol/operations/receipt";
import { initialFact, noPromise } from "#protocol/consensus/fact";
import { readDirectory } from "#services/storage/check/dump";
import { contentHash } from "#services/storage/objects/content-hash";
import { openStorage } from "#services/node/open-stores";
import { objectOf, quietOutbox } from "../../runtime/fakes.ts";

it("applies each recorded write whose key is older or absent, and ages a receipt by the expiry clock", async () => {
  const dir = mkdtempSync(join(tmpdir(), "quorate-dump-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const storage = openStorage({ dir, cluster: "c", node: "n1", backend: "level" });
  await storage.open();
  const outbox = quietOutbox(storage, systemClock);
  outbox.saveRecord("demo/n1", { promised: noPromise, fact: initialFact(["n1"]), trusted: true, restartWaitMs: 0 });
  const stored = (key: string, seq: number, value: Uint8Array) => ({
    ...objectOf(key, 1, seq),
    value,
    hash: contentHash(key, `1.${seq}`, value),
  });
  const expiry = { ttlMs: 5000, session: "", sessionTtlMs: 0, stamp: 1000 };
  const receipt = stored(receiptKey("id"), 4, withExpiry(expiry, Buffer.from("result")));
  const value = encodeCommitRecord([
    ...["older", "absent", "newer"].map((key) => objectOf(key, 1, 5, "recorded")),
    objectOf("deleted", 1, 5, null),
    receipt,
  ]);
  const internal = [stored(commitRecordKey, 6, value), receipt, stored(expiryClockKey, 8, encodeReading(4000))];
  for (const object of [
    ...internal,
    objectOf("older", 1, 1),
    objectOf("deleted", 1, 2),
    objectOf("newer", 1, 7, "later"),
  ])
    outbox.writeObject("demo", object);
  await outbox.drained();
  await storage.close();

  const directory = await readDirectory(dir);
  const found: unknown[] = [];
  for await (const item of directory.read())
    if ("key" in item) found.push([item.key, Buffer.from(item.value).toString(), item.ttlMs]);
  await directory.close();
  expect(found).toEqual([
    [receipt.key, "result", 2000],
    ["newer", "later", undefined],
    ["older", "recorded", undefined],
    ["absent", "recorded", undefined],
  ]);
});
