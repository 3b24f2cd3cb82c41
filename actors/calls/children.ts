/** Finds the record of a child machine by the ids that lead to it. */
import { formatArgument, invalid } from "#services/rpc/arguments";
import type { Call } from "../storage/call.ts";
import { childAddress, parentOf } from "../storage/keys.ts";
import type { Listed, Records } from "../storage/records.ts";

/** @throws QuorateError INVALID_ARGUMENT */
export function checkedChildPath(child: unknown): readonly string[] {
  const path: unknown[] = Array.isArray(child) ? child : [child];
  if (path.every((id) => typeof id === "string")) return path;
  throw invalid(`child takes the id of a child, or an array of the ids that lead to one, not ${formatArgument(child)}`);
}

/** Of the children that have had an id, the latest counts. */
export async function descendantAt(
  records: Records,
  root: Listed,
  path: readonly string[],
  call: Call,
): Promise<Listed | undefined> {
  let actor: Listed | undefined = root;
  for (const id of path) actor &&= await childOf(records, root, actor, id, call);
  return actor;
}

async function childOf(
  records: Records,
  root: Listed,
  parent: Listed,
  id: string,
  call: Call,
): Promise<Listed | undefined> {
  const child = parent.record.children.findLast((one) => one.isMachine && one.id === id);
  if (child !== undefined) {
    const address = childAddress(parent.address, root.record.life, child);
    const record = await records.read(address, call);
    return record && { address, record };
  }
  // A parent forgets a child that has ended, whose record is kept for `keepMs`.
  const numberOf = ({ address }: Listed): number => Number(/\d+$/.exec(address)?.[0]);
  let latest: Listed | undefined;
  for await (const one of records.descendants(root.address, root.record))
    if (parentOf(one.address) === parent.address && one.record.id === id && numberOf(one) >= numberOf(latest ?? one))
      latest = one;
  return latest;
}
