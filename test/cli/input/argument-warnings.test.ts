/** The warnings of the command line in docs/reference/GUARANTEES.md. */
import { expect, it } from "vitest";
import { argumentWarnings } from "#cli/input/argument-warnings";

it.each([
  ["k 1M --ttl 1m", []],
  ["k v --ttl 1M", ["minutes"]],
  ["k v --ttl=6M", ["minutes"]],
  ["caf\ufffd v", ["UTF-8"]],
])("kv put demo %s warns of %j", (rest, words) => {
  expect(argumentWarnings(`kv put demo ${rest}`.split(" "))).toEqual(
    words.map((word) => expect.stringContaining(word)),
  );
});
