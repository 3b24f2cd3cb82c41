/** Histories on real processes, with the users of `quorate nats-config` (docs/guides/HISTORY.md). */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { startGateway } from "#api/gateway";
import { connect } from "#api/quorate";
import { natsConfig } from "#cli/commands/nats-config";
import { connectCaller, orThrow } from "#test/gateway/support";
import { findChromium, launchChromium } from "#test/support/chromium";
import { startTestNats } from "#test/support/nats-server";
import { patience } from "#test/support/test-cluster";
import { command, startInspect } from "#test/visualizer/inspect-process";

const config = natsConfig({ cluster: "shop", users: ["nodes", "ops", "app", "python"], port: 4222 });
const loginOf = (user: string) => ({ user, pass: new RegExp(`"${user}", password: "(.+?)"`).exec(config)?.[1] ?? "" });

it.skipIf(findChromium() === undefined)("each interface shows its user, and backups and dumps keep that", async () => {
  const directory = await mkdtemp(join(tmpdir(), "quorate-history-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  await writeFile(join(directory, "nats.conf"), config);
  const nats = await startTestNats({ args: ["-c", join(directory, "nats.conf")] });
  onTestFinished(() => nats.stop());
  const envOf = (user: string) => ({
    NATS_URL: nats.url,
    NATS_USER: user,
    NATS_PASSWORD: loginOf(user).pass,
    QUORATE_CLUSTER: "shop",
  });
  const optionsOf = (user: string) => ({ cwd: directory, env: { ...process.env, ...envOf(user) } });
  const quorate = async (user: string, words: string) =>
    (await promisify(execFile)(process.execPath, [command, ...words.split(" ")], optionsOf(user))).stdout;
  const startNode = async () => {
    const node = spawn(process.execPath, [command, ..."node --name n1 --members n1 --data n1".split(" ")], {
      ...optionsOf("nodes"),
      stdio: ["ignore", "pipe", "ignore"],
    });
    onTestFinished(() => void node.kill("SIGKILL"));
    await once(node.stdout, "data");
    return node;
  };
  const node = await startNode();
  const as = (user: string) => ({ cluster: "shop", servers: nats.url, nats: loginOf(user) });
  const [ops, app] = await Promise.all(
    ["ops", "app"].map((user) => connect({ ...as(user), timeoutMs: patience.timeout })),
  );
  const gateway = await startGateway({ ...as("nodes"), log: () => undefined });
  const python = await connectCaller({ servers: nats.url, cluster: "shop", login: loginOf("python") });
  onTestFinished(
    async () => void (await Promise.all([ops!.close(), app!.close(), gateway.stop(), python.connection.close()])),
  );
  await ops!.admin.ensureEnsemble("demo", { replicas: 1, history: 10 });
  const store = app!.ensemble("demo");

  await store.put("flag", { rollout: 10, by: "library" });
  await quorate("python", 'kv put demo flag {"rollout":50,"by":"command"}');
  await orThrow(python.ask("put", { key: "flag", value: { rollout: 100, by: "gateway" } }));
  const inspector = startInspect(["--controls", "--show-values"], envOf("ops"));
  onTestFinished(() => void inspector.child.kill());
  const browser = await launchChromium();
  onTestFinished(() => browser.close());
  const page = await browser.context.newPage();
  await page.goto(`${await inspector.url}#/c/shop/e/demo?view=keys&key=flag`);
  await page.locator("[data-revisions] tr", { hasText: "rollout: 50 → 100" }).waitFor();
  await page.getByRole("button", { name: "write back" }).last().click();
  await page.locator("[data-revisions] tr", { hasText: "rollout: 100 → 10" }).waitFor();
  const expected = [
    ["app", 10],
    ["python", 50],
    ["python", 100],
    ["ops", 10],
  ].map(([user, rollout]) => ({ user, value: { rollout } }));
  expect(await store.history("flag")).toMatchObject(expected);
  expect(
    (await quorate("app", "kv history demo flag --json"))
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line)),
  ).toMatchObject(expected);
  expect((await python.ask("history", { key: "flag" })).revisions).toMatchObject(
    expected.map(({ user, value }) => ({ user, entry: { value } })),
  );

  const locks = [await store.acquire("a"), await store.acquire("b")];
  const mark = await quorate("ops", `locks a --revoke ${locks[0]!.fencingToken}`);
  expect(mark).toMatch(/lock +a +revoked/);
  page.on("dialog", (dialog) => void dialog.accept());
  await page.goto(`${await inspector.url}#/c/shop/e/demo?view=locks`);
  await page.locator('[data-lock="b"] [data-revoke]').waitFor();
  await page.locator('[data-lock="b"] [data-revoke]').click();
  await expect.poll(() => locks.map(({ signal }) => signal.reason?.code), patience).toEqual(["LOCK_LOST", "LOCK_LOST"]);

  await store.put("secret", "hunter2hunter2");
  await quorate("app", "kv purge demo secret --yes");
  expect(await quorate("app", "kv count demo")).toBe("1\n");
  await quorate("ops", "backup --out backup");
  node.kill();
  await once(node, "exit");
  await quorate("ops", "dump n1 --out dump");
  await startNode();
  for (const file of ["backup", "dump"]) {
    const lines = (await readFile(join(directory, file), "utf8")).trim().split("\n");
    expect(lines.filter((line) => Buffer.from(JSON.parse(line).value ?? "", "base64").includes("hunter2"))).toEqual([]);
    await quorate("ops", `restore ${file} --as demo=${file}`);
    expect(await ops!.ensemble(file).history("flag")).toMatchObject(expected);
    expect(await ops!.ensemble(file).history("secret")).toMatchObject([{ type: "purge", user: "app" }]);
    expect(await quorate("ops", `kv history ${file}`)).toBe(`${file} keeps 10 revisions of each key\n`);
  }
});
