/** Any data of a user's program can be shown: nothing throws, none of its code runs, and what comes out is small. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { PlainReader } from "#visualizer/application/plain-data";

const read = (value: unknown) => new PlainReader(() => 0).read(value);

it("anything becomes plain, bounded data", () => {
  fc.assert(
    fc.property(
      fc.anything({ withBigInt: true, withDate: true, withMap: true, withSet: true, withTypedArray: true }),
      (value) => {
        const plain = read({ value });
        expect(JSON.parse(JSON.stringify(plain))).toEqual(plain);
      },
    ),
    { examples: [[-0]] },
  );
});

it("none of the program's code runs", () => {
  const refuse = (): never => {
    throw new Error("this is the program's own code");
  };
  const { proxy: revoked, revoke } = Proxy.revocable({}, {});
  revoke();
  const strange = {
    get thrown() {
      return refuse();
    },
    proxy: new Proxy({}, { get: refuse, ownKeys: refuse, getPrototypeOf: refuse, has: refuse }),
    revoked,
    json: { toJSON: refuse, toString: refuse },
    date: Object.assign(new Date(0), { getTime: refuse }),
    error: Object.defineProperty(new Error("x"), "message", { get: refuse }),
    map: new Map<unknown, unknown>([[{ toString: refuse }, 1]]),
    call: Object.defineProperty(refuse, "name", { get: refuse }),
  };
  const plain = read(strange);
  expect(plain).toMatchObject({
    thrown: "(getter)",
    proxy: "(proxy)",
    revoked: "(proxy)",
    date: "1970-01-01T00:00:00.000Z",
  });
  expect(read(revoked)).toEqual({ value: "(proxy)" });
});

it("a megabyte of bytes is a number, and of many objects the first ones are shown", () => {
  expect(read({ buffer: Buffer.alloc(1_000_000) })).toEqual({ buffer: "(1000000 bytes)" });
  const rows = Array.from({ length: 20_000 }, (_, n) => ({
    n,
    name: `row ${n}`,
    tags: ["a", "b"],
    more: { deep: { n } },
  }));
  const wide = Object.fromEntries(rows.map((row) => [`k${row.n}`, row]));
  for (const value of [{ rows }, wide, { rows: new Set(rows) }]) {
    const text = JSON.stringify(read(value));
    expect(text.length).toBeLessThan(40_000);
    expect(text).toContain("row 0");
  }
});

it("what takes long is cut short, and then read less often", () => {
  let ms = 0;
  const reader = new PlainReader(() => (ms += 0.1));
  const rows = Array.from({ length: 50 }, () => Array.from({ length: 50 }, () => 1));
  const texts = Array.from({ length: 100 }, () => JSON.stringify(reader.read({ rows })));
  expect(texts[0]).toMatch(/^\{"rows":\[\[1,1,.*"…"/);
  expect(texts.at(-1)).toContain("left out");
  ms += 2000;
  expect(JSON.stringify(reader.read({ rows }))).toBe(texts[0]);
});

it("a small context is whole although the process was paused while it was read", () => {
  let nowMs = 0;
  const context = { seen: 0, user: { name: "ada", roles: ["admin"] } };
  expect(new PlainReader(() => (nowMs += 20)).read(context)).toEqual(context);
});
