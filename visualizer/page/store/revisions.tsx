/** The revisions of a key, newest first. It shows nothing if the ensemble keeps none. */
import type { KeyName, ListedRevision } from "../../cluster/key-form.ts";
import { lastKnown } from "../../history/known.ts";
import { Doubt, useReply } from "../widgets/reply.tsx";
import { TableHead } from "../widgets/widgets.tsx";

interface RevisionsProps {
  readonly of: KeyName;
  /** The revisions are read again when this changes. */
  readonly readAt: number;
  readonly revert: ((to: string, version: string) => void) | undefined;
}

export function Revisions({ of: { ensemble, key }, readAt, revert }: RevisionsProps) {
  const reply = useReply<{ readonly entries: ListedRevision[] }>(
    "kv.history",
    { ensemble, key },
    { version: `${readAt}` },
  );
  const { entries = [] } = lastKnown(reply) ?? {};
  if (entries.length === 0) return reply.kind === "unknown" && reply.isFault ? <Doubt about={reply} /> : null;
  return (
    <table data-revisions>
      <TableHead columns={["revision", "user", "change"]} />
      <tbody>
        {entries.map(({ type, atMs, user, version, value = [type] }, at) => (
          <tr>
            <td>
              {atMs === null ? "" : new Date(atMs).toLocaleString()} <span class="hint">{version}</span>{" "}
              {revert && at > 0 && version !== "" && (
                <button type="button" class="link" onClick={() => revert(version, entries[0]?.version ?? "")}>
                  write back
                </button>
              )}
            </td>
            <td>{user}</td>
            <td>
              {value.map((line) => (
                <p>{line}</p>
              ))}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
