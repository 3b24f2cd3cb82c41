/** Adapts users' modifiers, which work on decoded values, to the data plane, which knows only bytes. */
import { defaultMaxValueBytes } from "#protocol/consensus/object";
import { decodeValue, encodeValue } from "../rpc/values/values.ts";
import { rootModifierName } from "#protocol/cluster/cluster-state";
import { rootModifier } from "../cluster/manager/root.ts";
import type { ByteModifier } from "../consensus/leader/modifiers.ts";
import type { Modifier } from "../types/public-types.ts";

/** A generous limit for encoding a modifier's output. The leader then checks the node's `maxValueBytes`. */
const maxBytes = 64 * defaultMaxValueBytes;

function userModifier(modifier: Modifier): ByteModifier {
  return (value, argument) =>
    encodeValue(modifier(decodeValue(value, "the key"), decodeValue(argument, "the argument")), maxBytes);
}

/** Builds the table of the modifiers that clients can name. */
export function modifierTable(modifiers: Readonly<Record<string, Modifier>>): ReadonlyMap<string, ByteModifier> {
  return new Map(Object.entries(modifiers).map(([name, modifier]) => [name, userModifier(modifier)] as const));
}

/** The root ensemble's only modifier, which changes the cluster state. Clients cannot write to that ensemble. */
export const rootModifiers: ReadonlyMap<string, ByteModifier> = new Map([[rootModifierName, rootModifier]]);
