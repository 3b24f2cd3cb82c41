/** Answers the page's questions about the revisions of a key, and writes one of them back. */
import { QuorateError } from "#common/errors";
import type { Json } from "#protocol/trace";
import { storeNamed } from "#services/client/stores";
import { valueJson } from "#services/rpc/values/value-text";
import type { QuorateClient, Revision } from "#services/types/public-types";
import type { ListedRevision } from "#visualizer/cluster/key-form";
import { differences } from "#visualizer/history/difference";
import type { CommandArgs } from "#visualizer/server/commands";
import { type CommandsByName, text } from "./inspector-commands.ts";

const shown = { changes: 8, characters: 120 };

export function historyCommands(client: QuorateClient): CommandsByName {
  const list = async (args: CommandArgs): Promise<Json> => {
    const store = await storeNamed(client, text(args, "ensemble"));
    const revisions = await store.history(text(args, "key")).catch((error: QuorateError) => {
      // The ensemble keeps none.
      if (error.code !== "INVALID_ARGUMENT") throw error;
      return [];
    });
    return { entries: revisions.map((one, at) => listed(one, revisions[at - 1])).reverse() };
  };
  const revert = async (args: CommandArgs): Promise<Json> => {
    const store = await storeNamed(client, text(args, "ensemble"));
    const [key, to] = [text(args, "key"), text(args, "to")];
    const revision = (await store.history(key)).find((one) => one.type === "put" && one.version === to);
    if (revision?.type !== "put") throw new QuorateError("PRECONDITION_FAILED", "that revision is not kept any more");
    // The write fails if somebody has changed the key since the page has read it.
    const { version } = await (args["version"] === ""
      ? store.create(key, revision.value)
      : store.update(key, text(args, "version"), revision.value, { keepTtl: true }));
    return { version };
  };
  return {
    "kv.history": { changes: false, args: ["ensemble", "key"], run: list },
    "kv.revert": { changes: true, args: ["ensemble", "key", "to", "version"], run: revert },
  };
}

/** The changes stand in `value`, which the server removes unless it may show values. */
function listed(revision: Revision<unknown>, before: Revision<unknown> | undefined): ListedRevision {
  const { type, atMs = null, user = "" } = revision;
  if (revision.type !== "put") return { type, atMs, user, version: "" };
  const jsonOf = (value: unknown): Json => JSON.parse(valueJson(value)) as Json;
  const changes = differences(before?.type === "put" ? jsonOf(before.value) : undefined, jsonOf(revision.value));
  const lines = changes.slice(0, shown.changes).map(({ path, before: old, after }) => {
    const sides = old === undefined ? short(after) : `${short(old)} → ${short(after)}`;
    return path === "" ? sides : `${path.slice(0, shown.characters)}: ${sides}`;
  });
  if (changes.length > lines.length) lines.push(`and ${changes.length - lines.length} more`);
  return { type, atMs, user, version: revision.version, value: lines.length === 0 ? ["the same value"] : lines };
}

function short(value: Json | undefined): string {
  const json = value === undefined ? "removed" : valueJson(value);
  return json.length > shown.characters ? `${json.slice(0, shown.characters).toWellFormed()}…` : json;
}
