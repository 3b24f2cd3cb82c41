/** The blob of the metadata is read back as it was written, and a damaged one is refused. Source: PROTOCOL P10. */
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { PeerRecord } from "#protocol/consensus/fact";
import { decodeOwnMetadata } from "#services/storage/metadata/peer-records";
import {
  checkFormat,
  decodeMetadata,
  encodeMetadata,
  type Metadata,
  swappingBlob,
} from "#services/storage/metadata/record-codec";
import { makeRecord } from "#test/support/suites/storage-parts";
import { times } from "../trace.ts";

describe("the saved blob", () => {
  const number = fc.maxSafeNat();
  const ballot = fc.record({ epoch: number, seq: number });
  const peer = fc.stringMatching(/^[a-z0-9]{1,8}(#[0-9a-z]{1,4})?$/);
  const views = fc.array(fc.array(peer, { maxLength: 3 }), { maxLength: 3 });
  const fact = fc.record({
    epoch: number,
    seq: number,
    leader: fc.oneof(peer, fc.constant("")),
    views,
    viewVsn: ballot,
    pendVsn: ballot,
    joined: fc.array(fc.record({ peer, vsn: ballot }), { maxLength: 3 }),
    pending: fc.record({ vsn: ballot, views }),
  });
  const held = { promised: fc.record({ epoch: number, candidate: peer }), fact };
  const record: fc.Arbitrary<PeerRecord> = fc.record({ ...held, trusted: fc.boolean(), restartWaitMs: number });
  const peers = fc.array(fc.tuple(fc.string(), fc.record({ record, trustedFromTurn: number })), { maxLength: 5 });

  it("comes back as it was", () => {
    fc.assert(
      fc.property(peers, fc.uint8Array(), (list, manager) => {
        const saved: Metadata = { cluster: "c1", node: "n1", peers: new Map(list), manager };
        expect(decodeMetadata(encodeMetadata(saved))).toEqual({ ok: true, value: saved });
      }),
    );
  });

  it("never throws for any bytes, and takes no shortened blob", () => {
    const blob = encodeMetadata({
      cluster: "c1",
      node: "n1",
      peers: new Map([["demo/n1", { record: makeRecord(3), trustedFromTurn: 2 }]]),
      manager: new Uint8Array([1, 2, 3]),
    });
    for (let length = 0; length < blob.length; length++)
      expect(decodeMetadata(blob.subarray(0, length)).ok).toBe(false);
    expect(decodeMetadata(Buffer.concat([blob, Buffer.alloc(1)])).ok).toBe(false);
    for (let at = 0; at < blob.length; at++) {
      const changed = Buffer.from(blob);
      changed[at] = 0xff;
      expect(() => decodeMetadata(changed)).not.toThrow();
    }
    fc.assert(fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => decodeMetadata(bytes).ok === false));
  });
});

describe("the blob", () => {
  const vsn = (epoch: number) => ({ epoch, seq: epoch + 1 });
  const fact = { ...vsn(1), leader: "né", views: [["a", "b"], ["c"]], viewVsn: vsn(3), pendVsn: vsn(5) };
  const record = {
    ...{ promised: { epoch: 9, candidate: "b" }, trusted: true, restartWaitMs: 11, copiedEpoch: 1 },
    fact: { ...fact, joined: [{ peer: "c", vsn: vsn(7) }], pending: { vsn: vsn(13), views: [["d"]] } },
  };
  const peer = { record, trustedFromTurn: 4 };
  const metadataOf = (peers: [string, typeof peer][], manager = new Uint8Array(0)) => ({
    ...{ cluster: "c", node: "n", peers: new Map(peers), manager },
  });
  /** The offset of the first record, after the label `p` and its turn. */
  const recordAt = 23;

  it("keeps every field, also beyond its first buffer and for a peer under two labels", () => {
    const plain = { record: makeRecord(1, false), trustedFromTurn: 0 } as typeof peer;
    const value = metadataOf(
      [...times(9, (n): [string, typeof peer] => [`p${n}`, peer]), ["q", plain]],
      new Uint8Array(5000).fill(1),
    );
    expect(decodeMetadata(encodeMetadata(value))).toStrictEqual({ ok: true, value });
  });

  it("is malformed with a bad flag, a bad number, a huge count, or any other length", () => {
    const blob = () => Buffer.from(encodeMetadata(metadataOf([["p", peer]], Uint8Array.of(1))));
    const withTurn = (turn: number, bytes = blob()) => (bytes.writeDoubleBE(turn, recordAt - 8), bytes);
    const cuts = times(blob().length - 2, (n) => blob().subarray(0, n + 2));
    const changed = [blob().fill(2, recordAt, recordAt + 1), withTurn(-1), withTurn(0.5), blob().fill(255, 8, 12)];
    for (const bytes of [...changed, Buffer.concat([blob()], blob().length + 1), ...cuts])
      expect(decodeMetadata(bytes)).toEqual({ ok: false, what: "the records are malformed" });
    expect(() => decodeOwnMetadata(cuts[9]!, "c", "n")).toThrow(expect.objectContaining({ code: "CORRUPT" }));
  });

  it("has copied epochs from format 4 on, and is refused in an unknown format", () => {
    const blob = (format: number) => Buffer.from(encodeMetadata(metadataOf([["p", peer]]))).fill(format, 1, 2);
    expect([blob(3).subarray(0, -8), blob(4), blob(5), blob(6)].map((bytes) => decodeMetadata(bytes).ok)).toEqual([
      true,
      true,
      true,
      true,
    ]);
    for (const format of [1, 7]) {
      expect(decodeMetadata(blob(format))).toMatchObject({ what: expect.stringContaining("not known") });
      expect(() => decodeOwnMetadata(blob(format), "c", "n")).toThrow(format === 1 ? /an older.*changed/ : "a newer");
    }
    checkFormat(swappingBlob);
    expect(() => decodeOwnMetadata(blob(5), "c", "m")).toThrow(/belongs to node n.*an empty one/);
    expect(() => decodeOwnMetadata(blob(5), "d", "n")).toThrow("of cluster c");
  });

  it.each([0, 1, 2, 3])("of format 2 is read with the flag %i only if that is known", (flag) => {
    const numbers = (...values: number[]) =>
      values.map((value, _, __, bytes = Buffer.alloc(8)) => (bytes.writeDoubleBE(value), bytes));
    const head = Buffer.from(encodeMetadata(metadataOf([["p", peer]])).subarray(0, recordAt)).fill(2, 1, 2);
    const parts = [
      head,
      Buffer.of(flag),
      ...numbers(...(flag === 2 ? [77, 9] : [9])),
      Buffer.alloc(2),
      ...numbers(1, 2),
    ];
    const decoded = decodeMetadata(
      Buffer.concat([...parts, Buffer.alloc(4), ...numbers(3, 4, 5, 6, 0, 0, 13, 14), Buffer.alloc(6)]),
    );
    const expected = {
      trusted: flag === 1,
      promised: { epoch: 9 },
      fact: { ...vsn(1), pendVsn: vsn(5), pending: { vsn: vsn(13) } },
    };
    expect(decoded.ok ? decoded.value.peers.get("p")?.record : {}).toMatchObject(flag < 3 ? expected : {});
    expect(decoded.ok).toBe(flag < 3);
  });
});
