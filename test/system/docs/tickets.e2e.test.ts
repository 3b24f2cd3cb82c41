/** Compiles docs/examples/tickets as strict TypeScript, checks its samples, and kills a node and a copy under load. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { scratch } from "#test/services/backup/steps";
import { eventually, ProcessCluster } from "#test/support/cluster";
import type { Seat } from "../../../docs/examples/tickets/tickets.ts";

const root = join(import.meta.dirname, "../../..");
const example = join(root, "docs/examples/tickets");
const seats = 30;
const run = async (cwd: string, program: string, line: string): Promise<string> =>
  (await promisify(execFile)(process.execPath, [join(root, program), ...line.split(" ")], { cwd })).stdout;

it("the stored orders of all releases can continue", async () => {
  const output = await run(example, "dist/cli/main.js", "actors check order.ts --samples order.samples");
  expect(output).toMatch(/^all [1-9]\d* samples can continue\n$/);
});

it("no seat is sold twice, and each purchase has one charge, although a node and a copy are killed", async () => {
  const cwd = scratch();
  cpSync(example, cwd, { recursive: true });
  writeFileSync(join(cwd, "package.json"), '{ "type": "module" }');
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync(root, join(cwd, "node_modules/quorate"));
  for (const name of ["@types", "xstate"])
    symlinkSync(join(root, "node_modules", name), join(cwd, "node_modules", name));
  const flags = "--strict --module nodenext --types node --skipLibCheck --rewriteRelativeImportExtensions";
  await run(cwd, "node_modules/typescript/bin/tsc", `${flags} server.ts`);

  const cluster = await ProcessCluster.form(["n1", "n2", "n3"]);
  onTestFinished(() => cluster.stop());
  const client = await cluster.client(60_000);
  await client.admin.ensureEnsemble("demo", { replicas: 3 });
  const bookings = new Map<string, string>();
  let requests = 0;
  const book = async (request: NodeJS.ReadableStream): Promise<number> => {
    const { key, order, cents } = (await json(request)) as { key: string; order: string; cents: number };
    bookings.set(key, `${order} ${cents}`);
    // The faults come while a charge is booked and not answered. Some other answers are lost too.
    const number = (requests += 1);
    if (number === 8) await cluster.kill(await cluster.leader());
    if (number === 16) copies[0]?.child.kill("SIGKILL");
    return number % 7 === 0 ? 500 : 200;
  };
  const bank = createServer(
    (request, response) => void book(request).then((status) => response.writeHead(status).end()),
  );
  await once(bank.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void bank.close());
  const startCopy = async () => {
    const args = ["server.js", "0", `http://127.0.0.1:${(bank.address() as AddressInfo).port}`];
    const env = { NATS_URL: cluster.url, QUORATE_CLUSTER: cluster.name };
    const child = spawn(process.execPath, args, { cwd, env, stdio: ["ignore", "pipe", "ignore"] });
    onTestFinished(() => void child.kill("SIGKILL"));
    return { child, url: String(await once(child.stdout, "data")).trim() };
  };
  const copies = await Promise.all([startCopy(), startCopy()]);

  let calls = 0;
  const post = (path: string): Promise<string> =>
    eventually(
      `${path} is answered`,
      () =>
        fetch(`${copies[(calls += 1) % 2]?.url}${path}`, { method: "POST" })
          .then((response) => (response.ok ? response.text() : undefined))
          .catch(() => undefined),
      300_000,
    );
  const sold: [seat: string, order: string][] = [];
  let orders = 0;
  const customer = async (): Promise<void> => {
    // Three orders want each seat, and each purchase is sent twice.
    for (let id = orders++; id < 3 * seats; id = orders++) {
      const seat = Math.floor(id / 3);
      const query = `?id=${id}&seat=${seat}&guest=${id}`;
      if ((await post(`/hold${query}`)) !== "held") continue;
      expect(await Promise.all([post(`/buy${query}`), post(`/buy${query}`)])).toEqual(["confirmed", "confirmed"]);
      sold.push([`seats/${seat}`, String(id)]);
    }
  };
  await Promise.all(Array.from({ length: 12 }, customer));

  const stored = await client.ensemble<Seat>("demo").list({ prefix: "seats/" }).toArray();
  expect([sold.length, stored.length, copies[0].child.signalCode]).toEqual([seats, seats, "SIGKILL"]);
  expect(new Map(stored.map(({ key, value }) => [key, value.isSold && value.order]))).toEqual(new Map(sold));
  expect([...bookings.values()].sort()).toEqual(sold.map(([, order]) => `${order} 5000`).sort());
});
