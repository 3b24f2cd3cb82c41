// @module-tag keyspace
/** `syncMirror`, over whole nodes in virtual time. Source: docs/guides/LISTS.md, "Mirrors". */
import fc from "fast-check";
import { expect, it } from "vitest";
import { internalsOf } from "#services/cluster/client-internals";
import { syncMirror } from "#services/features/watches/client/mirror-sync";
import { clientOf, codeOf, ended, serving } from "../../locks/clients.ts";

async function begin() {
  const cluster = await serving();
  const [writer, reader] = [clientOf(cluster, "writer"), clientOf(cluster, "reader")];
  const mirror = await ended(cluster, reader.store.mirror({ prefix: "" }));
  const loseToReader = (what: "nothing" | "changes" | "all"): void => {
    cluster.loses = (channel, { messages }) =>
      channel.kind === "reply" &&
      channel.id === reader.bus.address &&
      (what === "all" || (what === "changes" && messages.some(({ type }) => type === "change")));
  };
  return { cluster, writer, reader, mirror, loseToReader };
}

const step = fc.record({
  write: fc.constantFrom("put", "commit", "delete"),
  fault: fc.constantFrom("none", "lost changes", "new leader", "lost changes, and a new leader"),
  restMs: fc.constantFrom(0, 3, 990),
  syncsBefore: fc.boolean(),
});

it("leaves the mirror with every acknowledged write, through lost changes and changes of leader", async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(step, { minLength: 1, maxLength: 6 }), async (steps) => {
      const { cluster, writer, mirror, loseToReader } = await begin();
      const expected = new Map<string, number>();
      for (const [n, { write, fault, restMs, syncsBefore }] of steps.entries()) {
        await cluster.clock.advance(restMs);
        // The check of an earlier call may still be running, and must not count for a later one.
        const earlier = syncsBefore && syncMirror(mirror, { timeoutMs: 20_000 });
        loseToReader(fault.startsWith("lost") ? "changes" : "nothing");
        if (write === "put") await ended(cluster, writer.store.put("{t}a", n));
        if (write === "commit") await ended(cluster, writer.store.atomic().put("{t}a", n).put("{t}b", n).commit());
        if (write === "delete") await ended(cluster, writer.store.delete("{t}a"));
        if (write === "delete") expected.delete("{t}a");
        else expected.set("{t}a", n);
        if (write === "commit") expected.set("{t}b", n);
        if (fault.endsWith("leader"))
          await ended(
            cluster,
            writer.client.admin.stepDown(await ended(cluster, internalsOf(writer.store).ensembleOf("{t}a", undefined))),
          );
        loseToReader("nothing");
        const copy = () => new Map([...mirror.entries()].map(({ key, value }) => [key, value]));
        expect(await ended(cluster, syncMirror(mirror, { timeoutMs: 20_000 }).then(copy))).toEqual(expected);
        await ended(cluster, Promise.resolve(earlier));
      }
    }),
    { numRuns: 10 },
  );
});

it("takes a round trip, and not the time until the next renewal, also in one of many equal mirrors", async () => {
  const { cluster, writer, reader, mirror } = await begin();
  await ended(cluster, Promise.all(Array.from({ length: 8 }, () => reader.store.mirror({ prefix: "" }))));
  const beganMs = cluster.clock.now();
  for (let n = 0; n < 5; n += 1) {
    const read = writer.store.put("k", n).then(() => syncMirror({ ...mirror }).then(() => mirror.get("k")?.value));
    expect(await ended(cluster, read)).toBe(n);
  }
  expect(cluster.clock.now() - beganMs).toBeLessThan(900);
});

it("rejects without a leader, after its signal, and for a mirror that has ended or is none", async () => {
  const { cluster, reader, mirror, loseToReader } = await begin();
  loseToReader("all");
  expect(await codeOf(cluster, syncMirror(mirror))).toBe("TIMEOUT");
  expect(await codeOf(cluster, syncMirror(mirror, { signal: AbortSignal.abort() }))).toBe("CANCELLED");
  expect(await codeOf(cluster, syncMirror(mirror, { timeout: 1 } as never))).toBe("INVALID_ARGUMENT");
  for (const other of [undefined, reader.store, Promise.resolve(mirror)])
    expect(await codeOf(cluster, syncMirror(other as never))).toBe("INVALID_ARGUMENT");
  const waiting = syncMirror(mirror, { timeoutMs: 20_000 });
  void mirror.close();
  expect(await codeOf(cluster, waiting)).toBe("CLOSED");
  expect(await codeOf(cluster, syncMirror(mirror))).toBe("CLOSED");
});
