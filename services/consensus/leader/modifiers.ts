/**
 * A modifier is a function that the leader applies to a key's value. A request carries only its name, and each node registers the functions itself,
 * so no code from the network is ever run. Source: riak_ensemble `kmodify`, which sends the function.
 *
 * A modifier must be deterministic and fast. It runs once, on the settled value, within the leader's turn.
 */
import type { Ballot } from "#protocol/consensus/ballot";
import { QuorateError, type ErrorCode } from "#common/errors";
import { isName } from "#protocol/identifiers";
import { responseCodes, type ResponseCode } from "#protocol/messages";
import { isBytes, messageOf } from "#common/realms";

/** The payload of a `modify` request. */
export interface Modification {
  /** The name under which the modifier is registered. */
  readonly name: string;
  readonly argument: Uint8Array;
  /** The modifier's input if the key is absent. */
  readonly initial: Uint8Array;
}

/**
 * Maps a key's value to its next value. Returning the same array means "no change". `vsn` is the ballot that the result will get. A thrown
 * QuorateError keeps its code if that code means "not applied"; any other exception becomes INVALID_ARGUMENT.
 */
export type ByteModifier = (value: Uint8Array, argument: Uint8Array, vsn: Ballot) => Uint8Array;

export type ModifierTable = ReadonlyMap<string, ByteModifier>;

export type ModifierEnd =
  | { readonly kind: "changed"; readonly value: Uint8Array }
  | { readonly kind: "unchanged"; readonly value: Uint8Array }
  | { readonly kind: "refused"; readonly code: ResponseCode; readonly message: string };

/** Whether a modifier may refuse with this code. Codes that leave the outcome unknown are excluded. */
function isRefusal(code: ErrorCode): code is ErrorCode & ResponseCode {
  return code !== "UNKNOWN_OUTCOME" && code !== "TIMEOUT" && (responseCodes as readonly string[]).includes(code);
}

/** Looks up a modifier and runs it. An unknown name or an exception becomes a `refused` result. */
export function runModifier(
  table: ModifierTable,
  modification: Modification,
  present: Uint8Array | null,
  vsn: Ballot,
): ModifierEnd {
  const { name, argument, initial } = modification;
  const modifier = table.get(name);
  if (modifier === undefined)
    return refused(
      "INVALID_ARGUMENT",
      `no modifier ${name} is registered at this ensemble's leader: startNode({ modifiers })`,
    );
  try {
    const value = modifier(present ?? initial, argument, vsn);
    if (!isBytes(value)) return refused("INVALID_ARGUMENT", `modifier ${name} returned no bytes`);
    return { kind: present !== null && value === present ? "unchanged" : "changed", value };
  } catch (error) {
    if (error instanceof QuorateError && isRefusal(error.code)) return refused(error.code, error.message);
    const why = messageOf(error);
    return refused("INVALID_ARGUMENT", `modifier ${name} failed: ${why}`);
  }
}

function refused(code: ResponseCode, message: string): ModifierEnd {
  return { kind: "refused", code, message };
}

// ---------------------------------------------------------------------------------------------------------------- bytes

/** The layout is: length of the name (8 bits), name, length of the argument (32 bits), argument, and `initial` in the remaining bytes. */
export function encodeModification({ name, argument, initial }: Modification): Uint8Array {
  if (!isName(name)) throw new QuorateError("INVALID_ARGUMENT", `${JSON.stringify(name)} cannot name a modifier`);
  const bytes = new Uint8Array(5 + name.length + argument.length + initial.length);
  const view = new DataView(bytes.buffer);
  view.setUint8(0, name.length);
  for (let at = 0; at < name.length; at += 1) bytes[1 + at] = name.charCodeAt(at);
  view.setUint32(1 + name.length, argument.length);
  bytes.set(argument, 5 + name.length);
  bytes.set(initial, 5 + name.length + argument.length);
  return bytes;
}

/** Decodes the payload of a request. @returns null if it is malformed. */
export function decodeModification(bytes: Uint8Array | null): Modification | null {
  const nameLength = bytes?.[0];
  if (bytes === null || nameLength === undefined || bytes.length < 5 + nameLength) return null;
  const name = String.fromCharCode(...bytes.subarray(1, 1 + nameLength));
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const from = 5 + nameLength;
  const to = from + view.getUint32(1 + nameLength);
  if (!isName(name) || to > bytes.length) return null;
  return { name, argument: bytes.slice(from, to), initial: bytes.slice(to) };
}
