/** Recognises the test files of earlier releases, and reads the standalone format of the first one. */
import type { KeptTest } from "../plan/plan.ts";

/**
 * Whether a file has the standalone format of the first release, which includes its own harness and does not import
 * this package.
 */
export function isStandalone(text: string): boolean {
  return text.startsWith("// @ts-nocheck: written by quorate coverage, do not edit.");
}

/** Whether a release before 0.4.0 has written a file. */
export function isOfEarlierRelease(text: string): boolean {
  return /^\/\/ @ts-nocheck: written by /m.test(text);
}

/**
 * Since 0.3.0, a file asserts each step in its own call, and has a step for each guard of the states that it reaches.
 */
export const triesEveryGuard = (text: string): boolean => !isStandalone(text) && !/^\s*chart\.is\(/m.test(text);

export function readStandalone(text: string): KeptTest[] {
  return text
    .split(/^ {2}it\(/m)
    .slice(1)
    .map((body) => {
      const start = /\); \/\/ start ("(?:[^"\\]|\\.)*")$/m.exec(body)?.[1] ?? '""';
      const steps = [...body.matchAll(/^ {4}chart\.(?:advance\(|(?:send|ignore|settle)\(("(?:[^"\\]|\\.)*"))/gm)];
      return {
        start: JSON.parse(start) as string,
        labels: steps.map(([, label = '"advance"']) => JSON.parse(label) as string),
      };
    });
}

/** Returns the name that releases up to 0.8.0 gave the constant of a value. */
export function numberedName(key: string, taken: ReadonlySet<string>): string {
  let name = key;
  for (let at = 2; taken.has(name); at += 1) name = `${key}${at}`;
  return name;
}
