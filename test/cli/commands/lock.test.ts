/** What `quorate lock` and `quorate elect` refuse before they wait for anything. */
import { expect, it } from "vitest";
import { runCli } from "#cli/program";

const refuse = (): never => {
  throw new Error("starts nothing");
};

it.each(["lock", "elect"])("quorate %s refuses an empty command", async (verb) => {
  let err = "";
  const terminal = { out: refuse, err: (text: string) => void (err += text), env: {} };
  const args = [verb, "a", "--cluster", "shop", "--", ""];
  const code = await runCli(args, "0", terminal, { connect: refuse, startNode: refuse, up: refuse });
  expect([code, err]).toEqual([2, expect.stringMatching(/command is empty.*INVALID_ARGUMENT/)]);
});
