/** Scripts read the events of `quorate up --json`. */
import { expect, it } from "vitest";
import { upReporter } from "#cli/up/reporter";

it.each([true, false])("names the command of a node that ended, if restarts is %s", (restarts) => {
  let line = "";
  const reporter = upReporter({ out: (text) => void (line += text), err: () => undefined, env: {} }, true);
  reporter.nodeEnded({ name: "n1", pid: 7, dataDir: "n1" } as never, "SIGKILL", "quorate node", restarts);
  expect(JSON.parse(line)).toEqual({
    event: "node",
    name: "n1",
    pid: 7,
    state: "ended",
    how: "SIGKILL",
    command: "quorate node",
    restarts,
  });
});
