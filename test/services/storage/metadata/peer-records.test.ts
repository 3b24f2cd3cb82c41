/** The store keeps each peer's record and its trust. */
import { describe, expect, it } from "vitest";
import { PeerRecords } from "#services/storage/metadata/peer-records";
import { makeBatch, makeRecord } from "#test/support/suites/storage-parts";

describe("the peers' records", () => {
  const trust = (peers: PeerRecords, label: string, trusted: boolean, turn: number) =>
    peers.applyBatch(makeBatch({ records: { [label]: makeRecord(1, trusted) } }), turn);

  it("must be saved after any change, and only then", () => {
    const peers = new PeerRecords("c", "n");
    expect([peers.highestTurn(), peers.applyBatch(makeBatch({}), 1), trust(peers, "aa/n", true, 1)]).toEqual([
      -1,
      false,
      true,
    ]);
    expect([trust(peers, "a/n", false, 1), peers.get("a/n")?.trusted, peers.get("aa/n")?.trusted]).toEqual([
      true,
      false,
      true,
    ]);
    expect(peers.applyBatch({ ...makeBatch({}), deletedRecords: ["aa/n"] }, 1)).toBe(true);
    expect([peers.applyBatch(makeBatch({ manager: Uint8Array.of(1) }), 1), peers.labels()]).toEqual([true, ["a/n"]]);
  });

  it("lose a trust that came with a lost turn, or whose ensemble has a problem", () => {
    const peers = new PeerRecords("c", "n");
    for (const turn of [5, 9]) trust(peers, "early/n", true, turn);
    trust(peers, "late/n", false, 1);
    trust(peers, "late/n", true, 6);
    trust(peers, "never/n", false, 9);
    trust(peers, "broken/n", true, 1);
    expect(peers.highestTurn()).toBe(6);
    expect(Object.fromEntries(peers.distrust((ensemble) => (ensemble === "broken" ? "why" : undefined), 5))).toEqual({
      ...{ "late/n": expect.stringContaining("turn 6"), "broken/n": "why" },
    });
    expect(peers.labels().filter((label) => peers.get(label)?.trusted)).toEqual(["early/n"]);
  });
});
