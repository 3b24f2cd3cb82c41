/** The branches of `quorate up` for each operating system. Finding the server is in nats-server.test.ts. */
import { expect, it } from "vitest";
import { installCommand, sendSignal, shellWord, stopGracefully } from "#cli/up/platform";

function recordingChild() {
  const got: unknown[] = [];
  const take = (what: unknown) => got.push(what) > 0;
  return { got, connected: true, kill: take, send: take };
}

it.each([
  ["darwin", false, "brew install nats-server"],
  ["win32", false, "scoop install nats-server"],
  ["linux", true, "sudo apt-get install nats-server"],
  ["linux", false, "go install github.com/nats-io/nats-server/v2@latest"],
] as const)("%s (apt: %s) has one command that installs a server", (platform, hasApt, command) => {
  expect(installCommand(platform, hasApt, false)).toBe(command);
});

it("Alpine installs a server with apk", () => {
  expect(installCommand("linux", false, true)).toBe("apk add nats-server");
});

it.each([
  ["linux", ["SIGTERM", "SIGCONT"]],
  ["darwin", ["SIGTERM", "SIGCONT"]],
  ["win32", [{ type: "stop" }]],
] as const)("on %s a node is stopped by %j", (platform, expected) => {
  const child = recordingChild();
  stopGracefully(child, platform);
  expect(child.got).toEqual(expected);
});

it("Windows kills a node, and refuses to pause one", () => {
  const child = recordingChild();
  expect(() => sendSignal(child, "SIGSTOP", "win32")).toThrow("cannot pause");
  sendSignal(child, "SIGKILL", "win32");
  expect(child.got).toEqual(["SIGKILL"]);
});

it("a printed command is quoted for the system's shell", () => {
  expect(shellWord("/my data/n1", "darwin")).toBe("'/my data/n1'");
  expect(["C:\\data", "C:\\my data"].map((word) => shellWord(word, "win32"))).toEqual(["C:\\data", '"C:\\my data"']);
});
