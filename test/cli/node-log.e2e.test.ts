/** What `quorate node` logs at its start and its end. Source: docs/operations/OPERATIONS.md, "Run nodes as services". */
import { afterAll, beforeAll, expect, it } from "vitest";
import { ownVersions } from "#protocol/cluster/features";
import { thisBuild } from "#test/system/procedures/support/builds";
import { endOf, type Job, printed, Shell } from "#test/system/procedures/support/shell";
import { startTestNats, type TestNats } from "#test/support/nats-server";

const shell = new Shell();
let nats: TestNats;
beforeAll(async () => void (nats = await startTestNats()));
afterAll(() => shell.close().then(() => nats.stop()));

const quorate = (line: string): Job => shell.start(`exec quorate ${line}`, thisBuild, { NATS_URL: nats.url });
const logOf = ({ output }: Job) => (output.match(/^\{.*/gm) ?? []).map((line) => JSON.parse(line));

async function startReady(name: string, flags: string): Promise<Job> {
  const node = quorate(`node --name ${name} ${flags}`);
  await printed(node, /^n\d ready$/m);
  return node;
}

it.each(["SIGHUP", "SIGTERM"] as const)(
  "a node logs its version, its server, and the %s that stops it",
  async (signal) => {
    const node = await startReady("n1", `--cluster ${signal} --data ${signal} --members n1`);
    node.signal(signal);
    expect(await endOf(node)).toBe(0);
    expect(logOf(node).filter(({ msg }) => msg.startsWith("the node st"))).toMatchObject([
      { node: "n1", version: ownVersions.release, server: `127.0.0.1:${nats.port}` },
      { node: "n1", reason: signal },
    ]);
  },
);

it("a removal is no error in the log, but the return of a replaced directory is", async () => {
  const flags = (data: string) => `--cluster shop --data ${data} --members n1`;
  const remove = () => endOf(quorate("cluster remove n2 --cluster shop --timeout 5m"));
  const levelsOf = (node: Job) => logOf(node).flatMap(({ code, level }) => (code === "NOT_A_MEMBER" ? level : []));
  await startReady("n1", flags("n1"));
  const first = await startReady("n2", flags("first"));
  expect(await endOf(shell.start("cp -r first copy", thisBuild, {}))).toBe(0);
  expect([await remove(), await endOf(first)]).toEqual([0, 1]);
  expect(levelsOf(first)).toEqual([40]);
  expect(logOf(first).filter(({ level }) => level >= 50)).toEqual([]);
  expect(first.output).toMatch(/^[^{].*NOT_A_MEMBER/m);

  const second = await startReady("n2", flags("second"));
  second.signal("SIGTERM");
  await endOf(second);
  const outdated = quorate(`node --name n2 ${flags("copy")}`);
  expect(await endOf(outdated)).toBe(1);
  expect(logOf(outdated).filter(({ level }) => level >= 50)).not.toEqual([]);
});
