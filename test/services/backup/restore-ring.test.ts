/** A restore counts a key of the ring as written only if a majority has it, and otherwise gives the right code. */
import { expect, it, vi } from "vitest";
import type { RingLine } from "#services/backup/file-format";
import { restoreRingLine } from "#services/backup/restore-ring";
import { QuorateError } from "#common/errors";
import { RingBackupCalls } from "#services/ring/client/ring-backup";
import { recordingJob } from "./jobs.ts";

const stamp = { ms: 1, count: 0, writer: "c" };

/** The timeout is over from the start, so a passing failure is not tried again. */
function restore(result: object | null, line: Partial<RingLine> = {}) {
  const request = vi.fn(async (_: object) => (result instanceof Error ? Promise.reject(result) : result));
  vi.spyOn(RingBackupCalls, "of").mockReturnValue({ request } as never);
  return {
    request,
    isWritten: restoreRingLine(
      {} as never,
      { ring: ["b", "k"], value: "AQ==", stamp, n: 3, ...line },
      recordingJob({ timeoutMs: -1 }),
    ),
  };
}

const replies = (...reasons: string[]) => [
  { body: { kind: "ok" } },
  ...reasons.map((reason) => ({ body: { kind: "error", reason } })),
];

it.each([
  [{ n: 1 }, { op: "put", value: Buffer.of(1), required: 1, primaries: 0 }],
  [{ n: 2 }, { op: "put", value: Buffer.of(1), required: 2, primaries: 1 }],
  [
    { n: 5, value: null },
    { op: "delete", value: null, required: 3, primaries: 3 },
  ],
])("the line %j is sent with its stamp as %j", async (line, command) => {
  const { request, isWritten } = restore({ end: "met", replies: replies() }, line);
  expect(await isWritten).toBe(true);
  expect(request.mock.calls.map(([sent]) => sent)).toEqual([{ bucket: "b", key: "k", stamp, n: line.n, ...command }]);
});

it.each(["met", "unmet"])("a newer write in the ring stays, also if the request ends as %s", async (end) => {
  expect(await restore({ end, replies: replies("stale") }).isWritten).toBe(false);
});

it.each([
  [{ end: "FORBIDDEN", message: "no right" }, "FORBIDDEN", /^writing \["b","k"\] to the ring failed: no right$/],
  [{ end: "INVALID_ARGUMENT", message: "too large", replies: replies("io") }, "INVALID_ARGUMENT", /too large$/],
  [{ end: "N_VAL_VIOLATION", message: "n" }, "N_VAL_VIOLATION", /n$/],
  [{ end: "UNAVAILABLE", message: "full", noSpace: true }, "NO_SPACE", /full$/],
  [{ end: "unmet", replies: replies("io", "busy") }, "UNKNOWN_OUTCOME", /failed: io, busy\. Some replicas may have it/],
  [null, "UNKNOWN_OUTCOME", /too few vnodes have replied\. .*repeat it with <continue>$/],
  [new QuorateError("CLOSED", "closed"), "CLOSED", /^closed$/],
])("the result %j fails with %s", async (result, code, message) => {
  await expect(restore(result).isWritten).rejects.toMatchObject({ code, message: expect.stringMatching(message) });
});

it("a client without the ring's calls is refused", async () => {
  const line = { ring: ["b", "k"], value: null, stamp, n: 3 } as const;
  await expect(restoreRingLine({ ring: () => undefined } as never, line, recordingJob())).rejects.toMatchObject({
    code: "CONFIG",
  });
});
