import { describe } from "vitest";
import { isFull } from "./short-run.ts";

/** Defines tests with the tag of the gate's stage `long`. A short run leaves them undefined, and so reports no skip. */
export function describeLong(define: () => void): void {
  if (!isFull) return;
  describe("long", { tags: ["long"] }, () => {
    define();
  });
}
