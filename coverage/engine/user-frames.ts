/** Finds the user's own files in a stack trace. */
import { dirname, isAbsolute, join, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { withSourcePositions } from "./positions.ts";

/** The folder with Quorate's modules, which a linked package has outside of `node_modules`. */
const root = join(dirname(fileURLToPath(import.meta.url)), "../..");
const ownFolders = ["cli", "common", "coverage", "visualizer"].map((name) => join(root, name) + sep);

export interface Frame {
  readonly path: string;
  readonly line: number;
  readonly column: number;
  /** Whether the frame is in one of Quorate's modules. */
  readonly isOwn: boolean;
  /** Whether the frame is that of an instrumented copy of a function, which has no file. */
  readonly isCopy: boolean;
  /** `file:line`, if the frame is in one of the user's files. */
  readonly place: string | undefined;
}

/** Lists the frames of a stack trace, the innermost first. */
export function framesIn(stack: string): Frame[] {
  return withSourcePositions(stack)
    .split("\n")
    .slice(1)
    .map((frame) => {
      const [, name = "", line, column] = /^\s*at (?:async )?(?:.*? \()?(.*):(\d+):(\d+)\)?$/.exec(frame) ?? [];
      const path = name.startsWith("file:") ? fileURLToPath(name) : name;
      const isOwn = ownFolders.some((folder) => path.startsWith(folder));
      const isCopy = frame.includes("eval at ");
      const isUsers = isAbsolute(path) && !path.includes("node_modules") && !isOwn && !isCopy;
      return {
        path,
        line: Number(line),
        column: Number(column),
        isOwn,
        isCopy,
        place: isUsers ? `${relative(".", path)}:${line}` : undefined,
      };
    });
}
