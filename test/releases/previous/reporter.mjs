/** Writes results.json for judge.mjs. The JSON reporter of vitest lacks unhandled errors, and those of a suite's hooks. */
import { writeFileSync } from "node:fs";

const errorsOf = (test) =>
  (test.result().errors ?? []).map(({ message, actual }) => `${message}\n${actual}`).join("\n");

// oxlint-disable-next-line import/no-default-export -- vitest loads a reporter by its default export.
export default class ResultsReporter {
  onTestRunEnd(modules, unhandledErrors, reason) {
    const results = modules.flatMap((module) => {
      const file = module.relativeModuleId;
      const broken = [module, ...module.children.allSuites()].filter((suite) => suite.errors().length > 0);
      return [
        ...Array.from(module.children.allTests(), (one) => ({
          file,
          test: one.fullName,
          state: one.result().state,
          errors: errorsOf(one),
        })),
        ...broken.map(() => ({ file, test: "", state: "failed" })),
      ];
    });
    for (const { message } of unhandledErrors) results.push({ file: "unhandled", test: message, state: "failed" });
    if (reason !== "interrupted") writeFileSync("results.json", JSON.stringify(results));
  }
}
