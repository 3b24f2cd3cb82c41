/** Every kind of credentials that a NATS server knows, on a real one. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { nkeys } from "@nats-io/transport-node";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { connect } from "#api/quorate";
import type { ConnectionOptions } from "#services/types/public-types";
import { startTestNats } from "#test/support/nats-server";
import { jwt } from "./jwt.ts";

const certificates = join(import.meta.dirname, "../../fixtures/tls");
const certificate = (name: string): string => join(certificates, name);
let directory: string;
const open: { close(): Promise<unknown> }[] = [];

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "quorate-credentials-"));
});
afterEach(async () => {
  for (const one of open.splice(0).toReversed()) await one.close();
});
afterAll(() => rm(directory, { recursive: true, force: true }));

async function file(name: string, content: string | Uint8Array): Promise<string> {
  await writeFile(join(directory, name), content);
  return join(directory, name);
}

/** @returns where the server listens: host and port. */
async function server(config: string): Promise<string> {
  const nats = await startTestNats({ args: ["-c", await file(`server-${config.length}.conf`, config)] });
  open.push({ close: () => nats.stop() });
  return `127.0.0.1:${nats.port}`;
}

async function connects(options: ConnectionOptions): Promise<void> {
  open.push(await connect({ cluster: "demo", ...options }));
}

const refused = expect.objectContaining({ code: "CONFIG" }) as Error;

function text(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}

it("the seed of an nkey, in a file", async () => {
  const [mine, other] = [nkeys.createUser(), nkeys.createUser()];
  const host = await server(`authorization: { users: [{ nkey: ${mine.getPublicKey()} }] }`);
  await connects({ servers: host, nats: { nkey: await file("mine.nk", `${text(mine.getSeed())}\n`) } });
  const nkey = await file("other.nk", text(other.getSeed()));
  await expect(connects({ servers: host, nats: { nkey } })).rejects.toThrow(refused);
  const broken = await file("broken.nk", "SUSECRET");
  await expect(connects({ servers: host, nats: { nkey: broken } })).rejects.toThrow(refused);
  await expect(connects({ servers: host, nats: { nkey: broken } })).rejects.not.toThrow("SUSECRET");
});

it("a .creds file, which holds a JWT and its key", async () => {
  const [operator, account, user] = [nkeys.createOperator(), nkeys.createAccount(), nkeys.createUser()];
  const host = await server(`operator: ${jwt(operator, operator.getPublicKey(), "operator")}
resolver: MEMORY
resolver_preload: { ${account.getPublicKey()}: ${jwt(operator, account.getPublicKey(), "account")} }
`);
  const creds = `-----BEGIN NATS USER JWT-----
${jwt(account, user.getPublicKey(), "user")}
------END NATS USER JWT------

-----BEGIN USER NKEY SEED-----
${text(user.getSeed())}
------END USER NKEY SEED------
`;
  await connects({ servers: host, nats: { creds: await file("app.creds", creds) } });
  await expect(connects({ servers: host })).rejects.toThrow(refused);
  await expect(connects({ servers: host, nats: { creds: await file("no.creds", "x") } })).rejects.toThrow(refused);
});

const tls = `cert_file: "${certificate("server.pem")}", key_file: "${certificate("server.key")}"`;

it("tls:// refuses a server without TLS, and one whose certificate is unknown", async () => {
  const plain = await server("");
  await connects({ servers: `nats://${plain}` });
  await expect(connects({ servers: `tls://${plain}` })).rejects.toThrow(refused);
  const secure = await server(`tls: { ${tls} }`);
  await expect(connects({ servers: `tls://${secure}` })).rejects.toThrow(refused);
  await connects({ servers: `tls://${secure}`, nats: { tls: { caFile: certificate("ca.pem") } } });
});

it("a client certificate", async () => {
  const host = await server(`tls: { ${tls}, ca_file: "${certificate("ca.pem")}", verify: true }`);
  const own = { certFile: certificate("client.pem"), keyFile: certificate("client.key") };
  await connects({ servers: `tls://${host}`, nats: { tls: { caFile: certificate("ca.pem"), ...own } } });
  await expect(
    connects({ servers: `tls://${host}`, nats: { tls: { caFile: certificate("ca.pem") } } }),
  ).rejects.toMatchObject({ name: "QuorateError" });
});
