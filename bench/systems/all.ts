/** Everything that `npm run bench` measures, in the order that it is shown. */
import { otherCheckout } from "../results.ts";
import { etcd } from "./etcd.ts";
import { jetstream, syncingJetstream } from "./jetstream.ts";
import { replicatedPut, roundTrip } from "./limits.ts";
import { quorate } from "./quorate.ts";
import { redis, syncingRedis } from "./redis.ts";
import type { System } from "./system.ts";

export const systems: readonly System[] = [
  quorate,
  syncingJetstream,
  etcd,
  jetstream,
  redis,
  syncingRedis,
  replicatedPut,
  roundTrip,
];

export function systemNamed(name: string): System {
  const system = name === otherCheckout ? quorate : systems.find((one) => one.name === name);
  if (system === undefined) throw new Error(`there is no system ${name}`);
  return system;
}
