/** Which copies may replace a leader's damaged object. PROTOCOL R21, R24. */
import { expect, it } from "vitest";
import type { StoredObject } from "#protocol/consensus/object";
import { defaultSettings } from "#protocol/settings";
import { fetchNewest } from "#services/consensus/leader/fetch-newest";
import { objectOf } from "#test/services/runtime/fakes";
import { electorateOf, epoch, leaderParts } from "./rounds.ts";

const named = objectOf("k", 5, 9);
const [older, newer] = [objectOf("k", 3, 1), objectOf("k", 4, 1)];

function fetching() {
  const { objects, rounds, clock } = leaderParts();
  const ends: unknown[] = [];
  objects.write(named);
  const ports = { objects, settings: () => defaultSettings, messages: { sendFetch: () => undefined } as never };
  fetchNewest(ports, rounds, electorateOf("abc"), "k", clock.now() + 1000, (...end) => ends.push(...end));
  const shows = (from: string, copies: StoredObject[], rest = {}) =>
    rounds.reply(from, 1, epoch, { kind: "objects", trusted: true, objects: copies, missing: [], ...rest });
  return { clock, ends, shows };
}

it("takes the copy that its tree names from any one member", () => {
  const { ends, shows } = fetching();
  shows("b", [named], { trusted: false });
  expect(ends).toEqual(["quorum", named]);
});

it.each([
  ["ballot", { ...named, ballot: older.ballot }],
  ["hash", objectOf("k", 5, 9, "other")],
  ["content", { ...named, value: Uint8Array.of(1) }],
])("does not take one member's word for a copy with another %s", (_, copy) => {
  const { ends, shows } = fetching();
  shows("b", [copy]);
  expect(ends).toEqual([]);
});

it.each([
  [older, newer],
  [newer, older],
])("otherwise takes the newest sound copy of a majority without itself (%#)", (first, last) => {
  const { ends, shows } = fetching();
  shows("b", [first, objectOf("other", 6, 1)]);
  shows("c", [last]);
  expect(ends).toEqual(["quorum", newer]);
});

it("prefers the copy of a member that has copied a later leader", () => {
  const { ends, shows } = fetching();
  shows("b", [older], { copiedEpoch: 5 });
  shows("c", [newer]);
  expect(ends).toEqual(["quorum", older]);
});

it.each([
  ["is untrusted", [newer], false],
  ["has no copy", [], true],
  ["has a damaged copy", [{ ...newer, value: Uint8Array.of(1) }], true],
  ["shows another key", [objectOf("other", 4, 1)], true],
])("fails before the client's timeout if the second member %s", async (_, copies, trusted) => {
  const { ends, shows, clock } = fetching();
  shows("b", [older]);
  shows("c", copies, { trusted });
  await clock.advance(999);
  expect(ends[0]).toBe("failed");
});
