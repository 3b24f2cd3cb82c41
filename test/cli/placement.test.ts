// @module-tag slow
/** The commands of placement (docs/reference/CLI.md). Each test that changes its cluster has one of its own. */
import { describe, expect, it, vi } from "vitest";
import { patience } from "#test/support/test-cluster";
import { useCommandLine } from "./in-process.ts";

type Quorate = ReturnType<typeof useCommandLine>["quorate"];

const healthy = (quorate: Quorate): Promise<unknown> =>
  vi.waitUntil(async () => (await quorate("cluster health")).code === 0, { ...patience, interval: 100 });

async function createOrders(quorate: Quorate): Promise<void> {
  expect((await quorate("cluster create-ensemble orders --replicas 3")).code).toBe(0);
  expect((await quorate("kv put orders k v")).code).toBe(0);
  await healthy(quorate);
}

describe("wrong arguments", () => {
  const { quorate } = useCommandLine("pinned");

  it.each([
    ["create-ensemble x", "--replicas or --members"],
    ["create-ensemble x --replicas 0", "from 1 to 15"],
    ["create-ensemble x --replicas 2 --members n1", "cannot be used with"],
    ["create-ensemble x --replicas 4", "the cluster has 3"],
    ["place pinned", "--replicas"],
    ["place x --replicas 1", "no ensemble x"],
    ["members pinned --accept --add n1", "cannot be used with"],
    ["step-down pinned --to n9", "n9 holds no member"],
    ["members pinned --cancel", "nothing to cancel"],
    ["remove n9 --cancel", "n9 is not in the cluster"],
    ["recover pinned --node n1 --empty --yes", "was not emptied"],
    ["discard n9 --yes", "n9 is not there"],
    ["recover", "--all"],
    ["recover pinned", "--node"],
    ["recover pinned --all", "--all"],
    ["recover --all --node n9 --yes", "n9 is not in the cluster"],
    ["recover --all --yes", "nothing to recover"],
  ])("cluster %s is refused", async (words, cause) => {
    const { code, out, err } = await quorate(`cluster ${words}`);
    expect([code > 0, out, err]).toEqual([true, "", expect.stringContaining(cause)]);
  });
});

describe("more replicas", () => {
  const { quorate } = useCommandLine("pinned");

  it("place waits for the replicas, unless moves are paused, and plan shows what is to come", async () => {
    expect((await quorate("cluster create-ensemble orders --replicas 1")).out).toBe("orders was created\n");
    await quorate("kv put orders k v");
    expect((await quorate("cluster plan")).out).toBe("Nothing can or needs to move now.\n");
    await quorate("cluster pause");
    expect(await quorate("cluster place orders --replicas 2")).toMatchObject({
      out: "orders is placed, and gets 2 replicas after quorate cluster resume\n",
      err: "warning: 2 replicas stay available through no more failures than 1\n",
    });
    await vi.waitFor(async () => {
      expect((await quorate("cluster plan")).out).toMatch(/^orders +- +n\d +missing\nNo move starts until/m);
      expect(await quorate("cluster health")).toMatchObject({
        out: expect.stringContaining("ensemble orders has 1 of 2 replicas: call quorate cluster resume"),
        err: expect.stringContaining("no replica or leader moves"),
      });
    }, patience);
    await quorate("cluster resume");
    expect((await quorate("cluster place orders --replicas 3")).out).toBe("orders is placed, and has 3 replicas\n");
    await healthy(quorate);
    await vi.waitFor(async () => {
      expect((await quorate("cluster status")).out).toMatch(/^NODE +ZONE +REPLICAS +LEADERS\n(n\d +- +3 +\d\n){3}/m);
    }, patience);
  });
});

describe("another leader", () => {
  const { cluster, quorate } = useCommandLine("pinned");

  it("step-down hands over to the named node", async () => {
    // The cluster would otherwise move the leaders of the new ensemble and the others to balance them.
    await quorate("cluster pause");
    await createOrders(quorate);
    const to = (await cluster().leader("orders")) === "n1" ? "n2" : "n1";
    // A member of a new ensemble is refused as a successor until its leader knows it to be up to date.
    const result = await vi.waitUntil(async () => {
      const attempt = await quorate(`cluster step-down orders --to ${to}`);
      return !attempt.err.includes("cannot lead orders now") && attempt;
    }, patience);
    expect(result).toEqual({ code: 0, out: `${to} leads orders\n`, err: "" });
    expect(await cluster().leader("orders")).toBe(to);
  });
});

describe("one lost node", () => {
  const { cluster, quorate } = useCommandLine("pinned");

  it("health, plan and place name an ensemble that has lost its majority", async () => {
    await healthy(quorate);
    await quorate("cluster create-ensemble pair --members n1,n2");
    await cluster().kill("n1");
    const cause = "ensemble pair has no leader, because too few of its members answer";
    await vi.waitFor(async () => {
      expect((await quorate("cluster health")).out).toMatch(new RegExp(`${cause}.*quorate cluster recover`));
      expect((await quorate("cluster plan")).out).toContain("pair cannot move, because it has no leader");
    }, patience);
    await vi.waitFor(async () => {
      expect((await quorate("cluster place pair --replicas 3 --timeout 1s")).err).toContain(`warning: ${cause}`);
    }, patience);
  });
});

describe("two lost nodes", () => {
  const { cluster, quorate } = useCommandLine("orders");

  it("recover --all recovers each ensemble that has lost its majority, and --accept ends the problem of a pinned one", async () => {
    for (const words of ["cluster create-ensemble pinned --members n1,n2,n3", "kv put orders k v"])
      expect((await quorate(words)).code).toBe(0);
    await healthy(quorate);
    for (const node of ["n1", "n2"]) await cluster().kill(node);
    await vi.waitFor(async () => {
      expect((await quorate("cluster recover --all")).err).toMatch(/only member of orders, pinned, root.*add --yes/);
    }, patience);
    const { code, out } = await quorate("cluster recover --all --yes --json");
    expect([code, JSON.parse(out)]).toEqual([
      0,
      ["orders", "pinned", "root"].map((ensemble) => ({ ensemble, node: "n3" })),
    ]);
    expect((await quorate("kv get orders k")).out).toContain("v");
    expect((await quorate("cluster health")).out).toContain("ensemble pinned has 1 of 3 replicas");
    expect(await quorate("cluster members pinned --accept")).toMatchObject({ code: 0, err: "" });
    expect((await quorate("cluster health")).out).not.toContain("ensemble pinned");
    expect(await quorate("cluster place orders --replicas 2 --timeout 1s")).toMatchObject({
      out: "",
      err: expect.stringContaining("does not have 2 replicas yet"),
    });
  });
});
