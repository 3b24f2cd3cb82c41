/**
 * Decides whether a node can detect a data directory as an old copy. docs/internals/decisions/0016-identity.md lists
 * the copies that it cannot detect.
 */
import type { Start } from "#protocol/messages";
import { hasSeen } from "#services/cluster/identity/node-record";

interface NodeRecordJson {
  readonly instance: string;
  readonly starts: readonly Start[];
  readonly others: readonly (readonly [string, Start])[];
}

/** `copy` is the manager's record in the copied directory, and `other` is that in the directory of another node. */
export function isKnownAsOld(copy: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  if (copy === undefined || other === undefined) return false;
  const { instance, starts } = read(copy);
  const known = read(other).others.find(([name]) => name === instance)?.[1];
  return known !== undefined && !hasSeen(starts, known);
}

function read(bytes: Uint8Array): NodeRecordJson {
  return JSON.parse(Buffer.from(bytes).toString()) as NodeRecordJson;
}
