/** Ties a test to its row of docs/reference/LIMITS.md, from which the test takes its figures and its error codes. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";

export interface LimitRow {
  readonly subject: string;
  /** The numbers in the column "Limit", in their order. Sizes are in bytes. */
  readonly figures: readonly number[];
  /** The error codes in the column "Past it". */
  readonly codes: readonly string[];
}

/** A call that resolves or returns, or else fails with a `code` and a `message`. */
type Attempt = Promise<unknown> | (() => unknown);

export interface Probe {
  /** Returns the row's figure at this position. */
  figure(position?: number): number;
  /** Expects that an input at the limit works. */
  at(attempt: Attempt): Promise<void>;
  /** Expects that an input past the limit fails with a code of the row, and that the message has `named`: by default the row's first figure. */
  past(attempt: Attempt, named?: number | string, code?: string): Promise<void>;
}

const units: Readonly<Record<string, number>> = { KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30 };

/** Returns the sections of the page that have tables of limits. A later table lists what has no limit. */
export const tablesIn = (page: string): string =>
  page
    .split("\n## ")
    .filter((section) => section.includes("| Subject | Limit | Past it |"))
    .join("\n");

export function rowsIn(page: string): LimitRow[] {
  const lines = tablesIn(page).matchAll(/^\| (?!Subject )(.+?) \| (.+) \| (.+) \|$/gm);
  return Array.from(lines, ([, subject = "", limit = "", past = ""]) => ({
    subject,
    figures: Array.from(
      limit.matchAll(/(?<![\w-])(\d+(?:,\d{3})*)(?: (KiB|MiB|GiB))?/g),
      ([, digits = "", unit = ""]) => Number(digits.replaceAll(",", "")) * (units[unit] ?? 1),
    ),
    codes: Array.from(past.matchAll(/`([A-Z_]+)`/g), ([, code = ""]) => code),
  }));
}

export const limitsPage = readFileSync(new URL("../../../docs/reference/LIMITS.md", import.meta.url), "utf8");

const outcomeOf = async (attempt: Attempt): Promise<{ code: unknown; message: string } | "ok"> => {
  try {
    await (typeof attempt === "function" ? attempt() : attempt);
    return "ok";
  } catch (error) {
    const { code, message } = error as { code?: unknown; message: string };
    return { code, message: message.slice(0, 1000) };
  }
};

/**
 * Defines the test of the row whose subject begins with `start`. It fails unless `work` has tried an input at the limit and, if the row has an error
 * code, one past it.
 */
export function limit(start: string, work: (probe: Probe) => Promise<unknown>): void {
  it(`the limit of: ${start}`, async () => {
    const { figures, codes } = rowsIn(limitsPage).find(({ subject }) => subject.startsWith(start)) as LimitRow;
    const tried = new Set<string>();
    const figure = (position = 0): number => figures[position] ?? expect.unreachable("the row lacks this figure");
    await work({
      figure,
      at: async (attempt) => {
        tried.add("at");
        expect.soft(await outcomeOf(attempt)).toBe("ok");
      },
      past: async (attempt, named = figure(), code = codes[0]) => {
        tried.add("past");
        expect(codes).toContain(code);
        const message = expect.stringMatching(typeof named === "number" ? `\\b${named}\\b` : named);
        expect.soft(await outcomeOf(attempt)).toEqual({ code, message });
      },
    });
    expect([...tried]).toEqual(expect.arrayContaining(codes.length === 0 ? ["at"] : ["at", "past"]));
  });
}
