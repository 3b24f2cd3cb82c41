/**
 * Sends each request of a keyspace to the shard of its key. An ensemble's calls run on top of it unchanged, so they
 * check and encode their arguments before the shards are known.
 */
import type { EnsembleName } from "#machines/protocol/identifiers";
import { decodeCommit } from "#machines/protocol/operations/commit";
import { expiryIn } from "#machines/protocol/operations/expiry";
import { decodeGuarded, nameOfLock } from "#machines/protocol/operations/lock";
import { userKeyOf } from "#machines/protocol/operations/stored-key";
import { commandOf, type Command } from "../../rpc/command.ts";
import { checkCallOptions, type RequestSender } from "../../rpc/requests.ts";
import type { Directory } from "./directory.ts";
import type { KeyspaceSessions } from "./sessions.ts";
import { checkSameTag, shardIn } from "./tags.ts";

export interface RouterPorts {
  readonly requests: RequestSender;
  readonly directory: Directory;
  readonly sessions: KeyspaceSessions;
}

const none: readonly string[] = [];

/** The key of a list or a watch is its prefix, so they may use the router only if the prefix decides the shard. */
export function routerOf(keyspace: string, { requests, directory, sessions }: RouterPorts): RequestSender {
  return {
    call: (command, options, result) => {
      const key = userKeyOf(command.key);
      let sessionIds: readonly string[];
      try {
        sessionIds = inspect(keyspace, key, command);
        // Bad options must not wait for a lookup or a session. Otherwise `requests` checks them.
        if (sessionIds.length > 0 || !directory.knows(keyspace)) checkCallOptions(command, options, 1);
      } catch (error) {
        return Promise.reject(error as Error);
      }
      const send = (shard: EnsembleName) =>
        requests.call(commandOf(shard, command.op, command.key, command), options, result);
      return directory.use(keyspace, options, (shards) => {
        const shard = shardIn(shards, key);
        if (sessionIds.length === 0) return send(shard);
        return Promise.all(sessionIds.map((id) => sessions.partOf(id, shard, options))).then(() => send(shard));
      });
    },
  };
}

/**
 * Checks that all keys and the lock of a request have one tag.
 * @returns the ids of the sessions that own the entries which it writes.
 */
function inspect(keyspace: string, key: string, { op, value }: Command): readonly string[] {
  if (op === "put" || op === "create" || op === "update") return sessionIn(value);
  if (op === "guarded") {
    const write = decodeGuarded(value);
    if (write !== null) checkSameTag(keyspace, key, "the lock", nameOfLock(write.guarded.lock));
    return sessionIn(write?.value ?? null);
  }
  if (op !== "commit" && op !== "check") return none;
  const { checks = [], writes = [], guard } = decodeCommit(value) ?? {};
  for (const part of [...checks, ...writes]) checkSameTag(keyspace, key, "the key", userKeyOf(part.key));
  if (guard !== undefined) checkSameTag(keyspace, key, "the lock", nameOfLock(guard.lock));
  return [...new Set(writes.flatMap((write) => sessionIn(write.value)))];
}

function sessionIn(value: Uint8Array | null): readonly string[] {
  const id = expiryIn(value)?.session ?? "";
  return id === "" ? none : [id];
}
