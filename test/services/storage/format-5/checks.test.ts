/** The check before a migration first clears what an interrupted one has left. */
import { expect, it } from "vitest";
import { checkOpened } from "#services/storage/format-5/checks";
import { tracedMemory } from "../trace.ts";

it("removes the sign of an interrupted copy only after its records are deleted and compacted", async () => {
  const { db, trace, files } = await tracedMemory();
  const batch = db.batch();
  batch.put(Buffer.from("0left"), Buffer.alloc(9));
  await batch.write();
  const disk = {
    dir: "memory",
    files: { ...files, list: async (dir: string) => (dir === "memory" ? ["log.new"] : []) },
  };
  expect(await trace.of(() => checkOpened({ disk } as never, trace.database(db), 5))).toEqual([
    "batch",
    "compact 0",
    "remove log.new",
  ]);
});
