/** A change of rights that reports success is in force on every node that can still serve (docs/operations/ACCESS.md). */
import fc from "fast-check";
import { expect, it } from "vitest";
import type { AdminClient, UserRights } from "#services/types/public-types";
import { codeOf } from "../../features/locks/clients.ts";
import { startNodes } from "../../ring/ring-cluster.ts";
import { names, secured } from "./secured.ts";

type Secured = Awaited<ReturnType<typeof secured>>;

const all = { write: ["*"] };
const brief = { timeoutMs: 1000 };

interface Change {
  readonly before: UserRights;
  /** The end of ann's writes after the change. */
  readonly code: string;
  apply(admin: AdminClient): Promise<unknown>;
}

const changes: Record<string, Change> = {
  clear: { before: all, code: "FORBIDDEN", apply: (admin) => admin.setAccess("ann", null) },
  narrow: { before: all, code: "FORBIDDEN", apply: (admin) => admin.setAccess("ann", { read: ["*"] }) },
  widen: { before: {}, code: "ok", apply: (admin) => admin.setAccess("ann", all) },
  open: { before: {}, code: "ok", apply: (admin) => admin.openAccess() },
};

/** Cuts a node and the user ann off from all others. */
function cutOff({ cluster }: Secured, node: string): void {
  const isInside = (name: string): boolean => name === node || name === "ann";
  Object.assign(cluster.network.options, { canReach: (from: string, to: string) => isInside(from) === isInside(to) });
}

it("after a change has succeeded, also when it is repeated, no write ends as under the old rules", async () => {
  const outcomes = new Set<string>();
  const world = fc.record({
    kind: fc.constantFrom(...Object.keys(changes)),
    members: fc.subarray(names, { minLength: 1 }),
    cut: fc.option(fc.constantFrom(...names)),
    waitMs: fc.constantFrom(0, 3000),
  });
  const law = fc.asyncProperty(world, async ({ kind, members, cut, waitMs }) => {
    const { before, code, apply } = changes[kind];
    const site = await secured({ ann: before }, members);
    const { cluster, ops } = site;
    const ann = site.clientOf("ann");
    const ring = ann.ring("b", { w: 1, pw: 0 });
    await site.end(ops.ring("b").put("k", 0));
    if (cut !== null) cutOff(site, cut);
    await cluster.clock.advance(waitMs);
    const first = await codeOf(cluster, apply(ops.admin));
    const outcome = first === "ok" ? first : await codeOf(cluster, apply(ops.admin));
    outcomes.add(outcome);
    if (outcome !== "ok") return void expect(cut).not.toBeNull();
    const old = code === "ok" ? "FORBIDDEN" : "ok";
    expect(await codeOf(cluster, ann.ensemble("demo").put("k", 1, brief))).not.toBe(old);
    if (code === "FORBIDDEN") expect(await codeOf(cluster, ring.put("k", 1, brief))).not.toBe("ok");
  });
  const examples = Object.keys(changes).flatMap((kind) =>
    [names, ["n3"]].map((members): [{ kind: string; members: string[]; cut: string; waitMs: number }] => [
      { kind, members, cut: "n3", waitMs: 3000 },
    ]),
  );
  await fc.assert(law, { numRuns: 30, examples, endOnFailure: true });
  expect([...outcomes].sort()).toEqual(["UNKNOWN_OUTCOME", "ok"]);
});

it.each(names)("no kind of change fails or waits for its timeout while %s is down", async (down) => {
  const { cluster, ops, end } = await secured({ ann: { write: ["demo/*", "ring:b/*"] } });
  await end(ops.ring("b").put("k", 0));
  cluster.kill(down);
  const call = { timeoutMs: 60_000 };
  const beganMs = cluster.clock.now();
  await end(ops.admin.setAccess("ann", { write: ["ring:*"] }, call));
  await end(ops.admin.setAccess("bob", { write: ["demo/*"] }, call));
  await end(ops.admin.setAccess("bob", null, call));
  await end(ops.admin.setAccess("eve", all, call));
  await end(ops.admin.openAccess(call));
  expect(cluster.clock.now() - beganMs).toBeLessThan(10_000);
});

it("a revocation on the ring names the silent node, delays no other user, and succeeds once that node is back", async () => {
  const { cluster, ops, end } = await secured({ ann: all });
  await end(ops.ring("b").put("k", 0));
  cluster.kill("n3");
  await cluster.clock.advance(3000);
  await expect(end(ops.admin.setAccess("ann", null))).rejects.toMatchObject({
    code: "UNKNOWN_OUTCOME",
    message: expect.stringMatching(/n3 did not confirm.*the ring/),
  });
  expect(Object.keys(await end(ops.admin.setAccess("bob", all)))).toEqual(["bob", "ops"]);
  await startNodes(cluster, "n3");
  await end(ops.admin.setAccess("ann", null));
  cluster.kill("n3");
  await end(ops.admin.setAccess("ann", { read: ["demo/*"] }));
});
