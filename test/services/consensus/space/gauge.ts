/** A gauge of a disk or a memory whose level a test sets. */
import type { Priority } from "#services/storage/space/disk-space";

/** A full gauge admits only urgent writes, and an exhausted one none. */
export type Level = "free" | "full" | "exhausted";

export function gaugeAt(level: Level) {
  return {
    level,
    get isFull(): boolean {
      return this.level !== "free";
    },
    admit(_: number, priority: Priority): boolean {
      return this.level === "free" || (this.level === "full" && priority === "urgent");
    },
    listen: (): void => undefined,
  };
}
