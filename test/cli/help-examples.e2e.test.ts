// @module-tag repeats
/** Each command's `--help` has an example, and the examples run, in a real shell and on a real NATS server. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { Kvm } from "@nats-io/kv";
import { connect as connectNats } from "@nats-io/transport-node";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { createMachine } from "xstate";
import { durable } from "#api/actors";
import { connect, startNode } from "#api/quorate";
import { runCli } from "#cli/program";
import type { QuorateClient, QuorateNode } from "#services/types/public-types";
import { startTestNats, type TestNats } from "#test/support/nats-server";
import { isFull } from "#test/support/short-run";
import { patience, settings } from "#test/support/test-cluster";

const root = join(import.meta.dirname, "../..");
const top = mkdtempSync(join(tmpdir(), "quorate-examples-"));
const undo: (() => unknown)[] = [() => rmSync(top, { recursive: true, force: true })];
let nats: TestNats;
let demo: QuorateClient;
let shop: QuorateClient;
let shopNodes: QuorateNode[];

/** Maps each command to the lines of its help that call `quorate`, without their remarks. A group stands for itself too. */
async function examplesOf(path: readonly string[]): Promise<[string, string[]][]> {
  let help = "";
  const refuse = () => Promise.reject(new Error("help starts nothing"));
  const terminal = { out: (text: string) => void (help += text), err: () => undefined, env: {} };
  await runCli([...path, "--help"], "0", terminal, { connect: refuse, startNode: refuse, up: refuse });
  const section = (title: string) => new RegExp(`^${title}:\\n((?: .*\\n)+)`, "m").exec(help)?.[1] ?? "";
  const lines = section("Examples?")
    .split("\n")
    .map((line) => line.trim().split(/ {2,}/)[0]!);
  const names = [...section("Commands").matchAll(/^ {2}(?!help)([\w-]+)/gm)].map(([, name]) => name!);
  const nested = await Promise.all(names.map((name) => examplesOf([...path, name])));
  return [[path.join(" "), lines.filter((line) => /\bquorate [a-z]/.test(line))], ...nested.flat()];
}

const door = `import { createMachine } from "xstate";
export const door = createMachine({ id: "door", initial: "closed", states: { closed: { on: { OPEN: "open" } }, open: { on: { CLOSE: "closed" } } } });`;

const order = {
  id: "order",
  initial: "waiting",
  states: { waiting: { entry: "mail", on: { PAY: "paid" } }, paid: {} },
};

/** The files that the examples name. */
const files = {
  "package.json": '{"type":"module"}',
  "users.csv": "key,value\nusers/a,1\n",
  "users.jsonl": '{"key":"users/a","value":2}\n',
  "people.csv": "id,name\n1,Ann\n",
  "commit.json": '{"writes":[{"key":"c","value":1}]}',
  ...{ "report.js": "", "scheduler.js": "", "src/door.js": door },
  "src/order.ts": `import { createMachine } from "xstate"; export const order = createMachine(${JSON.stringify(order)}, { actions: { mail: () => {} } });`,
  "test/door.model.js": `import { defineModel } from "quorate/coverage"; import { door } from "../src/door.js"; export default defineModel(door, {});`,
};

/** What a command needs besides, as a shell command. */
const preparations: Record<string, string> = {
  restore: `QUORATE_CLUSTER=demo quorate backup accounts --out monday.backup && gzip -k monday.backup`,
  draw: "mkdir src/machines && cp src/door.js src/door.ts && cp src/door.js src/machines/door.ts",
  inspect: "cp src/door.js src/door.ts",
  "actors check": "quorate actors check src/order.ts --samples test/order.samples --update",
};

const recordRun = `import { simulate } from "quorate/simulation";
for (const one of (await simulate({ seed: 5, minutes: 0.05, nodes: 3, record: true })).recording) console.log(JSON.stringify(one));`;

/** These are made only for the examples that name them, because each takes a process. */
const recorded: Record<string, string> = {
  "verify monday.backup": "QUORATE_CLUSTER=demo quorate backup accounts --out monday.backup",
  "failure/seed-17.ndjson":
    "mkdir -p failure && quorate coverage src/door.js --report recording > failure/seed-17.ndjson",
  "--counts all.json": `node --input-type=module -e '${recordRun}' > run1.jsonl && cp run1.jsonl run2.jsonl && quorate coverage --recording run1.jsonl --counts all.json`,
  "--merge seen": `QUORATE_COVERAGE=seen node --import quorate/record --input-type=module -e 'import { createActor } from "xstate"; import { door } from "./src/door.js"; createActor(door).start()'`,
};

/** Replaces placeholders, keeps an example away from fixed addresses, and shortens long runs. */
async function adapted(example: string): Promise<string> {
  const version = example.includes("VERSION") ? (await demo.ensemble("demo").put("alice", 1)).version : "";
  return example
    .replace("VERSION", version)
    .replace("DROP", example.includes("DROP") ? await newDrop() : "")
    .replace(/nats:\/\/\S+/, nats.url)
    .replace("--cluster prod", "--cluster demo")
    .replace("/tmp/five", "five")
    .replace("actors list document", "actors list order")
    .replace(/^(quorate node .*)--cluster demo/, "$1--cluster nodes")
    .replace(/quorate (?:up|inspect)\b.*/, "$& --port 0")
    .replace(/^quorate bench.*/, "$& --seconds 0.1 --keys 64")
    .replace(/^quorate simulate.*/, (line) => `${line.replace(/--seeds \d+/, "--seeds 1")} --minutes 0.05 --jobs 1`);
}

/** These commands run until they are stopped. The pattern is what they print when they work. */
const services = /quorate (?:up|node|gateway|inspect|kv watch)\b/;
const working = /ready$|http:\/\/\S+(?=\s*$)|^jobs\//m;

async function run(line: string, cwd: string, cluster: string): Promise<void> {
  const env = { PATH: `${join(top, "bin")}:${process.env["PATH"]}`, NATS_URL: nats.url, QUORATE_CLUSTER: cluster };
  const isService = services.test(line);
  const script = isService ? line.replace(services, "exec $&") : line;
  const child: ChildProcess = spawn("bash", ["-o", "pipefail", "-c", script], {
    cwd,
    env,
    stdio: ["ignore", "pipe", "pipe"],
  });
  undo.push(() => child.kill());
  let output = "";
  const hear = (chunk: Buffer) => {
    output += String(chunk);
    if (isService && !child.killed && (line.includes("quorate up") ? /ready$/m : working).test(output)) child.kill();
  };
  child.stdout?.on("data", hear);
  child.stderr?.on("data", hear);
  const [code] = await once(child, "close");
  expect(isService ? child.killed : code === 0, `${line}\n${output}`).toBe(true);
}

/** An election during an example would end it with UNKNOWN_OUTCOME, so a stall of the machine must not cause one. */
const calm = { ...settings, followerTimeoutMs: 5000, quorumTimeoutMs: 4000, prefollowTimeoutMs: 3000 };

async function startNodes(cluster: string, names: string[], members?: string[]): Promise<QuorateNode[]> {
  const nodes: QuorateNode[] = [];
  const common = {
    cluster,
    servers: nats.url,
    settings: calm,
    logLevel: "silent",
    vnodeCommands: { attempt: () => true },
    ...(members && { members }),
  } as const;
  for (const name of names) {
    const node = await startNode({ ...common, name, dataDir: join(top, "nodes", cluster, name) });
    undo.push(() => node.stop());
    if (members?.length === 1) await node.ensureEnsemble(cluster === "demo" ? "accounts" : "other", { members });
    nodes.push(node);
  }
  return nodes;
}

async function clientOf(cluster: string): Promise<QuorateClient> {
  const client = await connect({ cluster, servers: nats.url });
  undo.push(() => client.close());
  return client;
}

function write(path: string, content: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode: 0o755 });
}

beforeAll(async () => {
  nats = await startTestNats({ args: ["-js", "-sd", join(top, "jetstream")] });
  undo.push(() => nats.stop());
  const connection = await connectNats({ servers: nats.url });
  await (await new Kvm(connection).create("settings")).put("theme", "dark");
  await connection.close();
  write(join(top, "bin/quorate"), `#!/bin/sh\nexec "${process.execPath}" "${root}/dist/cli/main.js" "$@"\n`);
  write(
    join(top, "bin/etcdctl"),
    `#!/bin/sh\necho '{"header":{"member_id":1},"kvs":[{"key":"ZQ==","value":"MQ=="}]}'\n`,
  );
  mkdirSync(join(top, "node_modules"));
  symlinkSync(root, join(top, "node_modules/quorate"));
  for (const name of ["xstate", "vite", "vitest"])
    symlinkSync(join(root, "node_modules", name), join(top, "node_modules", name));
  await startNodes("demo", ["n1"], ["n1"]);
  demo = await clientOf("demo");
  await demo.admin.createEnsemble("demo", { members: ["n1"] });
});
afterAll(async () => {
  for (const step of undo.toReversed()) await step();
});

/** The examples of `quorate cluster` tell the life of one cluster, in this order. */
const life = [
  "enable",
  "join",
  "create-ensemble",
  "members",
  "place",
  "step-down",
  "delete-ensemble",
  "create-keyspace",
  "delete-keyspace",
  "discard",
  "remove",
];
const rank = ([command]: [string, unknown]) => life.indexOf(command.replace("cluster ", ""));

/** Starts the actor that the examples name, and lets its action fail. */
async function startFailingOrder(): Promise<void> {
  const store = demo.ensemble("demo");
  const mail = (): void => {
    throw new Error("the mail server is down");
  };
  const options = { store, index: () => ["waiting"], onError: () => undefined };
  const orders = durable(createMachine(order, { actions: { mail } }), options);
  await store.clear({ prefix: "actors/" });
  await orders.start("4711");
  const stop = new AbortController();
  const worker = orders.work({ signal: stop.signal });
  await vi.waitUntil(
    async () => (await store.list({ prefix: "actors/order/failing/" }).toArray()).length > 0,
    patience,
  );
  stop.abort();
  await worker;
}

/** Skips the failing action of that actor, and returns the id of its drop. */
async function newDrop(): Promise<string> {
  await run("quorate actors skip order 4711 --yes", top, "demo");
  for await (const { id } of durable(createMachine(order), { store: demo.ensemble("demo") }).drops()) return id;
  throw new Error("the skipped action is not listed");
}

/** The cluster has chosen three of its four nodes for `accounts`, and the example assumes the first three. */
async function leaveN4Out(): Promise<void> {
  const call = { timeoutMs: patience.timeout };
  await shop.admin.ensureEnsemble("accounts", { replicas: 3 }, call);
  const [members = []] = (await shop.status(call)).ensembles["accounts"]?.views ?? [];
  const free = ["n1", "n2", "n3"].find((node) => !members.includes(node));
  if (free !== undefined) await shop.admin.updateMembers("accounts", [{ add: free }, { remove: "n4" }], call);
  for (const node of shopNodes.slice(0, 3)) await node.ready("accounts", call);
}

/** Brings a cluster into the state that an example assumes. @returns the cluster's name. */
async function clusterFor(command: string, index: number): Promise<string> {
  const store = demo.ensemble("demo");
  if (command === "kv create" || command === "kv commit") await store.delete("alice");
  if (command === "kv touch") await store.put("alice", 1);
  if (command === "kv watch") await store.put("jobs/1", 1);
  if (command.startsWith("actors ")) await startFailingOrder();
  if (command === "up") return `up${index}`;
  if (command === "node" && index === 0) await startNodes("nodes", ["n2", "n3"], ["n1", "n2", "n3"]);
  if (command === "restore") return startNodes(`restore${index}`, ["n1"], ["n1"]).then(() => `restore${index}`);
  if (command === "cluster recover") {
    const [first, , last] = await startNodes("lost", ["n1", "n2", "n3"], ["n1", "n2", "n3"]);
    await first?.ensureEnsemble("accounts", { members: ["n2", "n3"] });
    await last?.stop();
    const client = await clientOf("lost");
    await vi.waitUntil(async () => (await client.leader("accounts")) === null, patience);
    return "lost";
  }
  if (command === "cluster enable") {
    shopNodes = await startNodes("shop", ["n1", "n2", "n3", "n4"]);
    shop = await clientOf("shop");
  }
  if (command === "cluster join") for (const node of ["n2", "n3"]) await shop.admin.join(node, "n1");
  if (command === "cluster members") await leaveN4Out();
  return rank([command, 0]) === -1 ? "demo" : "shop";
}

const all = await examplesOf([]);
const isGroup = (command: string) => command === "" || all.some(([other]) => other.startsWith(`${command} `));
/** Only `npm run test:full` runs more than the first example of these commands. */
const slow = ["up", "node", "inspect", "bench", "simulate", "coverage", "draw", "restore"];

it("each command has an example of itself, and a group has only examples of its commands", () => {
  expect(all.length).toBeGreaterThan(40);
  const ofCommands = all.filter(([command]) => !isGroup(command)).flatMap(([, examples]) => examples);
  for (const [command, examples] of all) {
    expect(examples.join("\n")).toContain(`quorate ${command}`);
    if (isGroup(command)) for (const example of examples) expect(ofCommands.join("\n")).toContain(example);
  }
});

const commands = all.filter(([command]) => !isGroup(command)).sort((one, other) => rank(one) - rank(other));

it.skipIf(process.platform === "win32").each(commands)("the examples of quorate %s run", async (command, examples) => {
  const cwd = join(top, command.replace(" ", "-"));
  for (const [name, content] of Object.entries(files)) write(join(cwd, name), content);
  write(join(cwd, "app.json"), JSON.stringify({ servers: nats.url }));
  if (command === "verify" || command === "dump")
    for (const data of ["data/n1", ".quorate/nodes/n1"])
      cpSync(join(root, "test/fixtures/releases/format-3/n1"), join(cwd, data), { recursive: true });
  if (command in preparations) await run(preparations[command]!, cwd, "demo");
  for (const [index, example] of examples.slice(0, isFull || !slow.includes(command) ? undefined : 1).entries()) {
    for (const [name, line] of Object.entries(recorded)) if (example.includes(name)) await run(line, cwd, "demo");
    const cluster = await clusterFor(command, index);
    await run(await adapted(example), cwd, cluster);
  }
  if (command === "cluster access") await demo.admin.openAccess();
});
