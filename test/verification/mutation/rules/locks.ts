/** The breaks of the rules in GUARANTEES.md, "Locks". */
import type { Break } from "./break.ts";

export const locks: readonly Break[] = [
  {
    rule: "L1",
    what: "an acquire opens its unknown session",
    edit: [
      "services/features/locks/locks.ts",
      "const session = this.#sessions.get(command.session, command.by);",
      "if (this.#sessions.get(command.session, command.by) === undefined) this.renew(command.session, { ttlMs: command.ttlMs, knownGrants: [] }, () => {}, user); $&",
    ],
    test: "test/services/features/locks/lock-operations.test.ts",
  },
  {
    rule: "L1",
    what: "a late renewal reopens an ended session",
    edit: ["services/features/locks/lock-sessions.ts", "this.#ended.has(one)", "false"],
    test: "test/services/features/locks/lock-operations.test.ts",
  },
  {
    rule: "L2",
    what: "the waiters of an ended session stay queued",
    edit: ["services/features/locks/lock-sessions.ts", "this.#lost(session);", ""],
    test: "test/services/features/locks/lock-sessions.test.ts",
  },
  {
    rule: "L3",
    what: "a new leader frees the locks of sessions that have not renewed yet",
    edit: [
      "services/features/locks/lock-sessions.ts",
      "return this.#silentMs + this.#elapsedMs < ttlMs;",
      "return false;",
    ],
    test: "test/services/features/locks/lock-sessions.test.ts",
  },
  {
    rule: "L3",
    what: "the signal's time counts from the response",
    edit: ["services/features/locks/client/session.ts", "- elapsedMs(this.#ports.clock, sentAt)", ""],
    test: "test/services/features/locks/client/session.test.ts",
  },
  {
    rule: "L3",
    what: "the end of a session does not abort its locks",
    edit: ["services/features/locks/client/claim.ts", "this.#controller.abort(session.signal.reason);", ""],
    test: "test/services/features/locks/client/claim.test.ts",
  },
  {
    rule: "L4",
    what: "isHeld waits for a timer",
    edit: ["services/features/locks/client/claim.ts", "&& this.session.isAlive", ""],
    test: "test/services/features/locks/client/claim.test.ts",
  },
  {
    rule: "L5",
    what: "a token does not rise within an epoch",
    edit: ["services/features/locks/locks.ts", "[ballot.epoch, ballot.seq]", "[ballot.epoch, 1]"],
    test: "test/services/features/locks/rules.test.ts",
  },
  {
    rule: "L5",
    what: "a token lacks its epoch",
    edit: ["protocol/operations/lock.ts", "(BigInt(epoch) << 32n) |", ""],
    test: "test/services/features/locks/rules.test.ts",
  },
  {
    rule: "L6",
    what: "a guarded write is not checked",
    edit: ["services/features/locks/lock-operations.ts", "request, precondition }", "request }"],
    test: "test/services/features/locks/lock-operations.test.ts",
  },
  {
    rule: "L6",
    what: "the guard of an expired session passes",
    edit: ["services/features/locks/locks.ts", "holder.id === id && this.#isAlive(holder)", "holder.id === id"],
    test: "test/services/features/locks/lock-operations.test.ts",
  },
  {
    rule: "L6",
    what: "a guard from before a recovery passes",
    edit: ["services/features/locks/locks.ts", "&& !this.#isVoid(holder)", ""],
    test: "test/services/features/locks/lock-operations.test.ts",
  },
  {
    rule: "L6",
    what: "a guarded write of an absent key needs no tombstone",
    edit: ["services/consensus/leader/leader.ts", "needsBase && object === null", "false"],
    test: "test/verification/scenarios/late-guarded-write.test.ts",
  },
  {
    rule: "L7",
    what: "a former leader goes on ending sessions",
    edit: ["services/features/locks/lock-operations.ts", "this.#lazyLocks?.close();", ""],
    test: "test/services/features/locks/lock-operations.test.ts",
  },
  {
    rule: "L7",
    what: "a renewal is answered without confirming the leader",
    edit: [
      "services/features/locks/lock-operations.ts",
      "leader.respondConfirmed(operation, result)",
      "operation.respond(result)",
    ],
    test: "test/services/features/locks/confirmed-renewals.test.ts",
  },
  {
    rule: "L8",
    what: "a session ends after two thirds of its time",
    edit: ["services/features/locks/lock-sessions.ts", "session.ttlMs = ttlMs;", "session.ttlMs = (ttlMs * 2) / 3;"],
    test: "test/services/features/locks/lock-sessions.test.ts",
  },
  {
    rule: "L8",
    what: "a renewal counts from the last tick",
    edit: [
      "services/features/locks/lock-sessions.ts",
      "session.renewedMs = this.#elapsedMs + this.#sinceStep();",
      "session.renewedMs = this.#elapsedMs;",
    ],
    test: "test/services/features/locks/lock-sessions.test.ts",
  },
  {
    rule: "L9",
    what: "a repeated acquire does not find its grant",
    edit: [
      "services/features/locks/locks.ts",
      'if (own !== undefined) return { outcome: { state: "granted", token: own.token } };',
      "",
    ],
    test: "test/services/features/locks/rules.test.ts",
  },
  {
    rule: "L10",
    what: "the last waiter is served first",
    edit: ["services/features/locks/locks.ts", "this.#queues.get(key)?.find(", "this.#queues.get(key)?.findLast("],
    test: "test/services/features/locks/rules.test.ts",
  },
  {
    rule: "L10",
    what: "a waiter is not woken",
    edit: ["services/features/locks/locks.ts", "if (!isCaller) this.#notifyGrant(first, token);", ""],
    test: "test/services/features/locks/rules.test.ts",
  },
  {
    rule: "L11",
    what: "each lock has a session of its own",
    edit: ["services/features/locks/client/session.ts", "if (known !== undefined) return known;", ""],
    test: "test/services/features/locks/client/session.test.ts",
  },
  {
    rule: "L11",
    what: "a renewal writes to disk",
    edit: [
      "services/features/locks/lock-operations.ts",
      "const renewal = readRenewal(request.value);",
      '$& leader.submit({ key: sessionAgesKey, op: "delete" }, () => {});',
    ],
    test: "test/services/features/locks/locks.test.ts",
  },
  {
    rule: "L12",
    what: "an observer gets earlier leaders again",
    edit: ["services/features/locks/election-history.ts", "one.count > after &&", ""],
    test: "test/services/features/locks/election-history.test.ts",
  },
  {
    rule: "L12",
    what: "an observer keeps its first cursor",
    edit: [
      "services/features/locks/client/calls.ts",
      "cursor = result?.cursor ?? cursor;",
      'cursor ||= result?.cursor ?? "";',
    ],
    test: "test/services/features/locks/locks.test.ts",
  },
  {
    rule: "L13",
    what: "a session renews without its rights",
    edit: ["services/features/locks/lock-operations.ts", "if (lacking !== null)", "if (false)"],
    test: "test/services/features/locks/lock-operations.test.ts",
  },
  {
    rule: "L13",
    what: "a waiter without the right gets the lock",
    edit: ["services/features/locks/locks.ts", "&& coversKey(writable, nameOfLock(key))", ""],
    test: "test/services/features/locks/lock-operations.test.ts",
  },
  {
    rule: "L13",
    what: "a holder is not told that its right was revoked",
    edit: [
      "services/features/locks/client/session.ts",
      'claim.revoked(new QuorateError("FORBIDDEN", why), this.#graceMs);',
      "",
    ],
    test: "test/services/features/locks/client/session.test.ts",
  },
  {
    rule: "L14",
    what: "another user releases a lock",
    edit: ["services/features/locks/locks.ts", "this.isForeign(key, command.id, user)", "false"],
    test: "test/services/features/locks/lock-operations.test.ts",
  },
  {
    rule: "L14",
    what: "another user guards a write with a lock",
    edit: ["services/features/locks/lock-operations.ts", "this.#locks.isForeign(lock, id, user)", "false"],
    test: "test/services/features/locks/lock-operations.test.ts",
  },
  {
    rule: "L14",
    what: "users share the sessions of one name",
    edit: ["services/features/locks/lock-sessions.ts", "known.filter((one) => one.owner === owner)", "known"],
    test: "test/services/features/locks/lock-sessions.test.ts",
  },
  {
    rule: "L15",
    what: "a revoked grant guards writes",
    edit: ["services/features/locks/locks.ts", "&& !holder.isRevoked", ""],
    test: "test/services/features/locks/revoke.test.ts",
  },
  {
    rule: "L15",
    what: "a holder is not told of a revocation",
    edit: ["services/features/locks/lock-operations.ts", "...(revoked.length > 0 && { revoked }),", ""],
    test: "test/services/features/locks/revoke.test.ts",
  },
];
