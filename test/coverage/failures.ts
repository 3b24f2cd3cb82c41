/** Runs the text of a generated file in this process, against any machine. */
import { runInThisContext } from "node:vm";
import type { AnyStateMachine } from "xstate";
import * as runtime from "#coverage/coverage";

/** Returns the messages of the tests that fail. */
export function failures(text: string, machine: AnyStateMachine): string[] {
  const messages: string[] = [];
  const run = (_title: string, test: () => void): void => {
    try {
      test();
    } catch (error) {
      messages.push((error as Error).message);
    }
  };
  const scope = { ...runtime, machine, describe: run, it: run };
  const code = text.replaceAll(/^(import .*|const .* = await seeded.*)$/gm, "");
  runInThisContext(`({ ${Object.keys(scope).join()} }) => {{\n${code}\n}}`)(scope);
  return messages;
}
