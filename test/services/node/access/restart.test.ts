// @module-tag slow
/** A node that starts does not serve by the rules on its disk. Source: docs/operations/ACCESS.md. */
import { expect, it } from "vitest";
import { codeOf } from "../../features/locks/clients.ts";
import { startNodes } from "../../ring/ring-cluster.ts";
import { names, secured } from "./secured.ts";

it("a node refuses a user from its first moment if a right was taken away while it was down", async () => {
  const { cluster, clientOf, setAccess } = await secured({ carol: { write: ["*"] } }, ["n3"]);
  await cluster.clock.advance(3000);
  cluster.kill("n3");
  await cluster.clock.advance(3000);
  // The call cannot tell that n3, which alone has the ensemble, is not merely cut off.
  await expect(setAccess("carol", null)).rejects.toMatchObject({ code: "UNKNOWN_OUTCOME" });
  const carol = clientOf("carol");
  // The restarted node hears the other nodes late.
  cluster.meddle = (from, channel) => (channel.kind === "peer" && channel.node === "n3" && from !== "n3" ? [60] : [0]);
  const calls: Promise<unknown>[] = [];
  await startNodes(cluster, "n3");
  for (let n = 0; n < 60; n += 1) {
    calls.push(
      ...[carol.ring("b").put("k", n), carol.ensemble("demo").put("k", n)].map((call) =>
        call.catch((error: unknown) => error),
      ),
    );
    await cluster.clock.advance(5);
  }
  for (const outcome of await cluster.result(Promise.all(calls))) expect(outcome).toMatchObject({ code: "FORBIDDEN" });
});

it.each([
  ["with rules waits for the root ensemble", {}, "UNAVAILABLE"],
  ["without rules serves without the root ensemble", null, "ok"],
])("a node %s", async (_, rules, code) => {
  const { cluster, clientOf } = await secured(rules, ["n3"]);
  await cluster.clock.advance(3000);
  for (const name of names) cluster.kill(name);
  await startNodes(cluster, "n3");
  const ops = clientOf("ops");
  const put = ops.ensemble("demo").put("k", 1, { timeoutMs: 2000 });
  expect(await codeOf(cluster, put)).toBe(code);
  if (rules !== null) await expect(put).rejects.toThrow("has not read the access rules");
  const { problems } = cluster.member("n3").node.status();
  expect(problems.join().includes("has not read the access rules")).toBe(rules !== null);
  expect(await codeOf(cluster, ops.ring("b", { n: 3, w: 1, pw: 0 }).put("k", 1))).toBe(code);
  await startNodes(cluster, "n1", "n2");
  expect(await codeOf(cluster, ops.ensemble("demo").put("k", 2))).toBe("ok");
});

it("with requireAccessRules, a cluster without rules allows no call", async () => {
  const { cluster, clientOf, setAccess, end, store } = await secured(null, ["n3"], { requireAccessRules: true });
  const carol = clientOf("carol");
  await expect(end(carol.ensemble("demo").get("k"))).rejects.toThrow("requireAccessRules");
  expect(await codeOf(cluster, carol.ring("b").put("k", 1))).toBe("FORBIDDEN");
  await setAccess("ops", { write: ["*"] });
  expect(await codeOf(cluster, store.put("k", 1))).toBe("ok");
});
