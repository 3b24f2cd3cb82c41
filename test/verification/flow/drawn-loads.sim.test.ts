// @module-tag sweeps
/** Law: under any load, NATS closes no connection, no live client loses a lock, and each call has a known outcome (PROTOCOL R36). */
import { expect, test } from "vitest";
import { sized } from "#test/support/short-run";
import { drawWorld, runWorld } from "./loaded-world.ts";

const worlds = Array.from({ length: sized(40, 300) }, (_, at) => drawWorld(String(at + 1)));

test.each(worlds)("world $seed: $senders senders $op $bytes bytes, $calls at once; $fault", async (world) => {
  expect({ world, ...(await runWorld(world)) }).toMatchObject({ breaches: [] });
});
