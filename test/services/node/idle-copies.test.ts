/** An operator can give up only the copies that a recovery has left out. */
import { expect, it } from "vitest";
import { ObsoleteCopies } from "#services/node/obsolete-copies";

it("reports a copy of which the cluster state says nothing as kept, and not as left out", () => {
  const copies = new ObsoleteCopies({
    storage: { labels: () => ["demo/n1"], isEmpty: () => false, record: () => ({}) },
    record: { forgotten: [] },
    isProtected: () => false,
  } as never);
  expect(copies.report(() => false)).toEqual({ kept: ["demo"], leftOut: [], isDeleting: false });
});
