/**
 * The output of the command line: results go to stdout, errors to stderr, and each kind of outcome has its exit code.
 */
import { inertJson, withoutCommands } from "#common/ci-commands";
import { toCodedError } from "#common/coded-error";
import { type ErrorCode, QuorateError } from "#common/errors";
import { RingError } from "#services/ring/client/ring-error";
import { escapeControls } from "#common/control-characters";

/** A command's output streams and environment. Tests supply their own. */
export interface Terminal {
  readonly out: (text: string) => void;
  readonly err: (text: string) => void;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Whether `err` goes to a person's terminal, where a progress bar makes sense. */
  readonly isInteractive?: boolean;
  /** Writes bytes to standard output. Without it, they are decoded and passed to `out`. */
  readonly outBytes?: ((bytes: Uint8Array) => void) | undefined;
  /** From this call on, whatever other code writes to standard output is dropped. */
  readonly reserveOut?: () => void;
  /** What standard input is connected to. With `shell`, it belongs to `quorate shell`, which runs the command. */
  readonly stdin?: "terminal" | "redirected" | "shell";
  /** Receives the code of each error that is printed. */
  readonly onError?: (code: ErrorCode) => void;
  /** Asks a question, and resolves with the answer. It is absent unless a person is at a terminal. */
  readonly ask?: ((question: string) => Promise<string>) | undefined;
}

export const exitCodes = { ok: 0, failed: 1, usage: 2, unknownOutcome: 3 } as const;

/** Thrown when a child command has ended, so that this process exits with the child's code. */
export class CommandEnded extends Error {
  override readonly name = "CommandEnded";
  readonly exitCode: number;

  constructor(exitCode: number) {
    super(`the command ended with code ${exitCode}`);
    this.exitCode = exitCode;
  }
}

export function exitCodeOf(error: unknown): number {
  const { code } = toCodedError(error);
  if (code === "INVALID_ARGUMENT") return exitCodes.usage;
  // A cancelled write may have been applied too.
  return code === "UNKNOWN_OUTCOME" || code === "CANCELLED" ? exitCodes.unknownOutcome : exitCodes.failed;
}

/** @param args the command line. A message may have several lines, but an argument that it repeats cannot add one. */
export function printError(terminal: Terminal, error: unknown, json: boolean, args: readonly string[] = []): void {
  const { code, message } = toCodedError(error);
  terminal.onError?.(code);
  const known = error instanceof RingError ? { missing: error.missing, replies: error.replies } : {};
  const text = args
    .filter((arg) => /\S\s*\n|\n\s*\S/.test(arg))
    .reduce((shown, arg) => shown.split(arg).join(arg.replaceAll("\n", "\\n")), message);
  const keys = error instanceof QuorateError ? error.keys : undefined;
  const shown = json
    ? toJson({ error: { code, message, keys, ...known } })
    : `error: ${escapeControls(text)} (${code})`;
  terminal.err(`${withoutCommands(shown)}\n`);
}

/** Converts any value to JSON. Bytes become base64, big integers become text, and maps and sets become arrays. */
export function toJson(value: unknown): string {
  return inertJson(JSON.stringify(value, jsonable) ?? "null");
}

function jsonable(this: unknown, key: string, value: unknown): unknown {
  // The replacer reads the original, because `toJSON` has already converted a Buffer in `value`.
  const original = (this as Readonly<Record<string, unknown>>)[key];
  if (typeof original === "bigint") return original.toString();
  if (original instanceof Map || original instanceof Set) return [...(original as Iterable<unknown>)];
  if (original instanceof Uint8Array) return { base64: Buffer.from(original).toString("base64") };
  return value;
}

/** Rows as aligned columns, two spaces apart. Each row is one line, whatever its cells contain. */
export function table(cells: readonly (readonly string[])[]): string {
  const rows = cells.map((row) => row.map((cell) => withoutCommands(escapeControls(cell).replaceAll("\n", "\\n"))));
  const widths: number[] = [];
  for (const row of rows) row.forEach((cell, n) => (widths[n] = Math.max(widths[n] ?? 0, cell.length)));
  return rows
    .map(
      (row) =>
        `${row
          .map((cell, n) => cell.padEnd(widths[n] ?? 0))
          .join("  ")
          .trimEnd()}\n`,
    )
    .join("");
}
