/**
 * Says which versions of XState the tools work with. A user's machine may come from another copy of XState than
 * Quorate's own charts, so the types and checks here are structural.
 */
import { QuorateError } from "./errors.ts";
import { otherMajorVersion } from "./xstate-internals.ts";

/** A machine of any copy of XState 5. The class types of two versions are not assignable to each other. */
export interface MachineLike {
  readonly id: string;
  readonly root: object;
  readonly transition: (snapshot: never, event: never, scope: never) => unknown;
  readonly getInitialSnapshot: (scope: never, input: never) => unknown;
}

/** An actor of any copy of XState 5. */
export interface ActorLike {
  readonly id: string;
  readonly sessionId: string;
  readonly system: object;
  readonly getSnapshot: () => unknown;
}

/** An inspection event of any copy of XState 5. */
export interface InspectionEventLike {
  readonly type: string;
}

const oldestMinor = 13;

/** Whether the tools work with a version such as `5.19.2`. */
export function isSupportedVersion(version: string): boolean {
  const [major, minor = 0] = version.split(".").map(Number);
  return major === 5 && minor >= oldestMinor;
}

/** Returns the sentence that refuses a version. `subject` names what uses it. */
export function versionRefusal(subject: string, version: string): string {
  return `${subject} uses XState ${version}, but Quorate's tools need XState 5, from 5.${oldestMinor} on`;
}

/** @throws QuorateError INVALID_ARGUMENT if `machine` is a machine of XState 4 or 6. Any other value passes. */
export function checkMajorVersion(machine: unknown): void {
  const major = otherMajorVersion(machine);
  if (major !== undefined) throw new QuorateError("INVALID_ARGUMENT", versionRefusal("the machine", major));
}
