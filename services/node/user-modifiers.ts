/** Modifiers as users write them, over values; the data plane knows bytes alone. */
import { defaultMaxValueBytes } from "#machines/protocol/object";
import { decodeValue, encodeValue } from "../rpc/values/values.ts";
import { rootModifierName } from "#machines/protocol/cluster-state";
import { rootModifier } from "../cluster/manager/root.ts";
import type { ByteModifier } from "../consensus/leader/modifiers.ts";
import type { Modifier } from "#machines/protocol/public-types";

/** What a value may take here; the leader checks the node's own limit once more. */
const maxBytes = 64 * defaultMaxValueBytes;

function userModifier(modifier: Modifier): ByteModifier {
  return (value, argument) =>
    encodeValue(modifier(decodeValue(value, "the key"), decodeValue(argument, "the argument")), maxBytes);
}

/** What clients may name. */
export function modifierTable(modifiers: Readonly<Record<string, Modifier>>): ReadonlyMap<string, ByteModifier> {
  return new Map(Object.entries(modifiers).map(([name, modifier]) => [name, userModifier(modifier)] as const));
}

/** What changes the cluster state, in the root ensemble alone. No client can write there. */
export const rootModifiers: ReadonlyMap<string, ByteModifier> = new Map([[rootModifierName, rootModifier]]);
