/** A node runs each request of a client at most once. Source: PROTOCOL R9, P20. */
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { ClientRequest, ClientResponse } from "#protocol/messages";
import { RequestDedup } from "#services/node/request-dedup";
import { ManualClock } from "#test/support/manual-clock";

describe("request deduplication (R9, P20)", () => {
  const limits = { maxClients: 3, clientMemoryMs: 1000 };
  const make = () => {
    const clock = new ManualClock();
    return { clock, memory: new RequestDedup(clock, () => limits) };
  };
  const request = (id: number, floor = 0, nodeTime = 0) => ({ id, floor, nodeTime }) as ClientRequest;
  const response = (id: number) => ({ type: "response", id, code: "ok" }) as ClientResponse;

  it("ignores a duplicate of a running request, and repeats the response of a finished one", () => {
    const { memory } = make();
    expect(memory.admit("c", request(1)).kind).toBe("run");
    expect(memory.admit("c", request(1)).kind).toBe("ignore");
    memory.record("c", response(1));
    expect(memory.admit("c", request(1))).toEqual({ kind: "answered", response: response(1) });
    expect(memory.admit("d", request(1)).kind).toBe("run");
  });

  it("drops the responses below a client's floor, and ignores their duplicates", () => {
    const { memory } = make();
    for (const id of [1, 2, 3]) {
      memory.admit("c", request(id));
      memory.record("c", response(id));
    }
    expect(memory.admit("c", request(4, 3)).kind).toBe("run");
    for (const id of [1, 2]) expect(memory.admit("c", request(id)).kind).toBe("ignore");
    expect(memory.admit("c", request(3)).kind).toBe("answered");
    // An answer that comes after the floor has passed is not kept.
    memory.admit("c", request(9, 9));
    memory.record("c", response(4));
    expect(memory.admit("c", request(4)).kind).toBe("ignore");
  });

  it("runs each id at most once under any order of duplicates and floors", () => {
    const frame = fc.record({
      id: fc.integer({ min: 1, max: 8 }),
      floor: fc.integer({ min: 0, max: 9 }),
      answered: fc.boolean(),
    });
    fc.assert(
      fc.property(fc.array(frame, { maxLength: 40 }), (frames) => {
        const { memory } = make();
        const runs = new Set<number>();
        for (const { id, floor, answered } of frames) {
          const { kind } = memory.admit("c", request(id, Math.min(floor, id)));
          if (kind === "run") {
            expect(runs.has(id)).toBe(false);
            runs.add(id);
          }
          if (kind === "run" && answered) memory.record("c", response(id));
        }
      }),
    );
  });

  it("evicts idle clients, and keeps active ones", () => {
    const { clock, memory } = make();
    for (const client of ["c", "d", "e"]) memory.admit(client, request(1));
    clock.pass(1500);
    memory.admit("c", request(2, 0, 1));
    clock.pass(1500);
    expect(memory.admit("f", request(1, 0, 3)).kind).toBe("run");
    expect(memory.size).toBe(2);
    expect(memory.admit("c", request(1, 0, 3)).kind).toBe("ignore");
  });

  it("evicts clients beyond maxClients, and still ignores their duplicates", () => {
    const clock = new ManualClock();
    const memory = new RequestDedup(clock, () => ({ maxClients: 4, clientMemoryMs: 1_000_000 }));
    for (let n = 0; n < 100; n += 1) {
      expect(memory.admit(`c${n}`, request(1, 0, n)).kind).toBe("run");
      expect(memory.size).toBeLessThanOrEqual(4);
      clock.pass(1000);
    }
    // A new write makes the first client known again; copies of its old one may still come.
    expect(memory.admit("c0", request(2, 1, 100)).kind).toBe("run");
    for (let n = 0; n < 100; n += 1) expect(memory.admit(`c${n}`, request(1, 0, n)).kind).toBe("ignore");
  });

  it("ignores a write that is too old, also from an unknown client", () => {
    const { clock, memory } = make();
    memory.admit("c", request(1, 0, 1));
    clock.pass(1999);
    expect(memory.admit("c", request(2, 0, 1)).kind).toBe("run");
    clock.pass(1);
    expect(memory.admit("c", request(3, 0, 1)).kind).toBe("ignore");
    expect(memory.admit("d", request(1, 0, 1)).kind).toBe("ignore");
  });

  it("accepts a floor of 2^50", () => {
    const { memory } = make();
    memory.admit("c", request(1));
    expect(memory.admit("c", request(2 ** 50, 2 ** 50)).kind).toBe("run");
    expect(memory.admit("c", request(1)).kind).toBe("ignore");
  });
});
