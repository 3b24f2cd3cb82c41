/** Writes a page of a key's history. */
import { invalid } from "#services/rpc/arguments";
import type { Revision } from "#services/types/public-types";
import { entryText, Page } from "./replies.ts";

/**
 * Old revisions leave a history between two pages, so a cursor has no index. It names the next put by its version, and
 * the number of revisions that come before that.
 */
export function historyPage(
  key: string,
  revisions: readonly Revision<unknown>[],
  cursor: string | null,
  maxBytes: number,
): string {
  if (cursor !== null && !/^[\w.]+-\d+$/.test(cursor)) throw invalid('"cursor" must be one that history has returned');
  const versions = [...revisions.map((one) => (one.type === "put" ? one.version : "")), "end"];
  const cursorAt = (at: number): string => {
    const put = versions.findIndex((version, index) => index >= at && version !== "");
    return `${versions[put]}-${put - at}`;
  };
  const [version, before] = (cursor ?? "-").split("-");
  const first = version === "" ? 0 : Math.max(0, versions.indexOf(version ?? "") - (Number(before) || 0));
  const page = new Page("revisions", maxBytes);
  for (const [at, revision] of revisions.entries()) {
    const { type, atMs, user } = revision;
    const write = (room: number): string =>
      revision.type === "put"
        ? entryText({ key, value: revision.value, version: revision.version }, room, (entry) => ({
            type,
            atMs,
            user,
            entry,
          }))
        : JSON.stringify(revision);
    if (at >= first && !page.add(write, key, cursorAt(at + 1))) return page.text(page.cursor);
  }
  return page.text(null);
}
