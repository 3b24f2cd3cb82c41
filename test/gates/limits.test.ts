/** docs/LIMITS.md states the limits that the code has. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { maxLineLength } from "#api/wiring/lines";
import { maxAccessJsonLength, maxAccessLength, maxScopeLength } from "#machines/protocol/access";
import { maxCommitEntries } from "#machines/protocol/commit";
import { maxNameLength } from "#machines/protocol/identifiers";
import { maxSessionMs } from "#machines/protocol/lock";
import { largestValueBytes, maxKeyBytes } from "#machines/protocol/object";
import { maxMembers } from "#machines/protocol/quorum";
import { maxPartitions } from "#machines/protocol/ring";
import { defaultSettings } from "#machines/protocol/settings";
import { maxTimeoutMs } from "#services/rpc/arguments";
import { maxUsers } from "#services/runtime/quota";

const rows = readFileSync(new URL("../../docs/LIMITS.md", import.meta.url), "utf8").split("\n");

it.each([
  ["name of a cluster", maxNameLength],
  ["key, prefix", maxKeyBytes],
  ["encoded value |", defaultSettings.maxValueBytes],
  ["encoded value |", largestValueBytes],
  ["`timeoutMs`", maxTimeoutMs],
  ["checks and writes", maxCommitEntries],
  ["`ttlMs` of a session", maxSessionMs],
  ["members of an ensemble", maxMembers],
  ["partitions", maxPartitions],
  ["one pattern", maxScopeLength],
  ["all access rules", maxAccessLength],
  ["all access rules", maxAccessJsonLength],
  ["queued requests", defaultSettings.maxQueuedPerKey],
  ["concurrent requests", defaultSettings.maxRingRequests],
  ["users that are active", maxUsers],
  ["line of a backup", maxLineLength],
])("the row %s has %d", (subject, limit) => {
  expect(rows.find((row) => row.startsWith(`| ${subject}`))).toContain(` ${limit.toLocaleString("en-US")}`);
});
