import { expect, it } from "vitest";
import { findTarget } from "#cli/target";

it("a command needs no URL for a cluster that it names, as in docs/GETTING_STARTED.md", () => {
  const options = { data: "no-such-directory", timeout: 1 };
  expect(findTarget({ ...options, cluster: "shop" }, {})).toEqual({ cluster: "shop", timeoutMs: 1 });
  expect(() => findTarget(options, {})).toThrow("no cluster is known here");
});
