/** Expiring entries in the rows of a real index. */
import { expect, it } from "vitest";
import { withExpiry } from "#protocol/operations/expiry";
import { Expiries, type ExpiryPorts } from "#services/features/expiry/expiries";
import { ParkedEntries } from "#services/features/expiry/parked-entries";
import { VirtualClock } from "#test/support/virtual-clock";
import { entryOf, indexOf, keyOf } from "../../storage/index/indexes.ts";
import { times } from "../../storage/trace.ts";

const keys = times(3000, keyOf);
const objectsOf = () => ({
  deadlines: indexOf(keys.map((key) => entryOf(key))).deadlines,
  isPending: (key: string) => key === keyOf(7),
});

it("a deadline is never rounded down, needs a lasting row, and does not reach the next leadership", () => {
  const objects = objectsOf();
  const entry = { atMs: 3e12 + 0.25, magnitude: 41, needsStamp: false, session: "", sessionTtlMs: 0 };
  const first = new ParkedEntries(objects, 10.5);
  expect([keyOf(100), keyOf(7), "absent"].map((key) => first.add(key, entry))).toEqual([true, false, false]);
  expect(first.get(keyOf(100))).toEqual({ ...entry, atMs: 3e12 + 1 });
  const second = new ParkedEntries(objects, 20);
  second.add(keyOf(101), entry);
  expect([second.get(keyOf(100)), second.find(4e12, () => false, 9)]).toEqual([undefined, [keyOf(101)]]);
});

it("the parked entries of a session end with it, and those of another stay", async () => {
  const clock = new VirtualClock();
  const objects = objectsOf();
  const alive = new Set(["s0", "s1"]);
  const deleted: string[] = [];
  const submit: ExpiryPorts["leader"]["submit"] = ({ key }, respond) => {
    deleted.push(key);
    expiries.written(key, null);
    respond({ code: "absent", value: null, version: "", message: "" });
  };
  const expiries = new Expiries({
    clock,
    objects: objects as unknown as ExpiryPorts["objects"],
    clockDrift: 0,
    skippedMs: () => 0,
    isSessionAlive: (name) => alive.has(name),
    leader: { submit } as ExpiryPorts["leader"],
  });
  for (const [n, key] of keys.entries())
    expiries.written(key, withExpiry({ ttlMs: 0, session: `s${n % 2}`, sessionTtlMs: 1000 }, Uint8Array.of(1)));
  await clock.advance(500);
  const odd = keys.filter((_, n) => n % 2 === 1);
  expect(keys.filter((key) => objects.deadlines.get(key) === undefined)).toHaveLength(16);
  expect([[...expiries.entriesOf("s1")].sort(), deleted]).toEqual([odd, []]);
  alive.delete("s1");
  await clock.advance(200);
  expect(deleted.sort()).toEqual(odd);
});
