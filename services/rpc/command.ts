/** What a client asks a node, and what it makes of an answer that is no success. */
import { requestError } from "#machines/protocol/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import { isLockKey } from "#machines/protocol/lock";
import type { ClientResponse } from "#machines/protocol/messages";
import type { ClientOp } from "#machines/protocol/operations";
import { userKeyOf } from "#machines/protocol/stored-key";
import { formatArgument } from "./arguments.ts";

/** What the node is asked. */
export interface Command {
  readonly ensemble: EnsembleName;
  readonly op: ClientOp;
  /** In its stored form. */
  readonly key: string;
  readonly value: Uint8Array | null;
  readonly version: string;
  readonly readRepair: boolean;
}

export function commandOf(ensemble: EnsembleName, op: ClientOp, key: string, rest: Partial<Command> = {}): Command {
  const { value = null, version = "", readRepair = false } = rest;
  return { ensemble, op, key, value, version, readRepair };
}

/** The call as its caller knows it: `create "alice" in ensemble demo`. */
export function formatCommand({ key, op, ensemble }: Command): string {
  if (key === "") return `${op} in ensemble ${ensemble}`;
  return isLockKey(key)
    ? `${key.slice(1)} in ensemble ${ensemble}`
    : `${op} ${formatArgument(userKeyOf(key))} in ensemble ${ensemble}`;
}

/** @throws QuorateError what the node answered, when it is not `ok`, with the name of the command if that is given. */
export function throwFailure({ code, message }: ClientResponse, command?: Command): void {
  if (code === "ok") return;
  const why = message || (code === "absent" ? "the key does not exist: create it" : `the node answered ${code}`);
  const known = code === "absent" ? "PRECONDITION_FAILED" : code === "redirect" ? "UNAVAILABLE" : code;
  throw requestError(known, command === undefined ? why : `${formatCommand(command)}: ${why}`);
}
