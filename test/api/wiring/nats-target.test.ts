/** Servers, credentials and user: from options, the environment and a configuration file. No secret is ever shown. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { natsTarget } from "#api/wiring/nats-target";
import { formatCommandLine } from "#api/wiring/nats-urls";
import type { ConnectionOptions } from "#services/types/public-types";

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), "quorate-target-"));
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

function file(name: string, text: string): string {
  const path = join(directory, name);
  writeFileSync(path, text);
  return path;
}

const target = (options: ConnectionOptions, env = {}) => natsTarget(options, env);
const local = "nats://127.0.0.1:4222";

describe("the options of a program's own NATS connection", () => {
  it.each([{ name: "mine" }, { tls: false }, { maxReconnectAttempts: -1 }, { port: undefined }, { servers: [local] }])(
    "are accepted: %j",
    (more) => {
      expect(target({ servers: local, nats: { user: "app", ...more } as never }).credentials).toEqual({ user: "app" });
    },
  );

  it("reach the NATS client, each from the first source that sets it, unless they would end the reconnects", () => {
    const config = file("client.json", `{ "nats": { "name": "file", "ignoreClusterUpdates": true } }`);
    const nats = { name: "mine", pingInterval: 0, timeout: 9000, reconnect: false, noEcho: true, debug: true };
    expect(target({ config, nats }).client).toEqual({ name: "mine", ignoreClusterUpdates: true, timeout: 9000 });
  });

  it("override the credentials of the environment with an authenticator, but not with a name", () => {
    const authenticator = () => ({});
    const env = { NATS_TOKEN: "t" };
    expect(target({ nats: { authenticator } }, env).credentials).toEqual({ authenticators: [authenticator] });
    expect(target({ nats: { name: "mine" } }, env).credentials).toEqual({ token: "t" });
  });

  it.each([{ authenticator: "secret" }, { timeout: -1 }, { pingInterval: "1s" }, { inboxPrefix: "a.>" }])(
    "are refused with a wrong value: %j",
    (nats) => {
      expect(() => target({ nats: nats as never })).toThrow(`nats.${Object.keys(nats)[0]} takes`);
    },
  );

  it("turn TLS off with tls: null, also in a file", () => {
    expect(target({ nats: { tls: null } }).credentials).toEqual({ tls: null });
    expect(target({ config: `{ "nats": { "tls": null } }` }).credentials).toEqual({ tls: null });
  });

  it("require TLS with tls: true, and with a tls:// URL even beside tls: false", () => {
    expect(target({ nats: { tls: true } as never }).credentials).toEqual({ tls: {} });
    expect(target({ servers: "tls://127.0.0.1", nats: { tls: false } as never }).credentials).toEqual({ tls: {} });
  });

  it.each([{ port: 4223 }, { servers: "nats://127.0.0.1:4223" }, { password: "x" }])(
    "are refused where ignoring them would change the server or the login: %j",
    (nats) => {
      expect(() => target({ servers: local, nats: nats as never })).toThrow(/nats has no/);
    },
  );
});

describe("servers", () => {
  it.each<[string | string[], string[]]>([
    ["127.0.0.1", ["nats://127.0.0.1"]],
    ["nats://a:4222/", ["nats://a:4222"]],
    ["nats://a:4222,nats://b:4223", ["nats://a:4222", "nats://b:4223"]],
    [
      ["nats://a", "tls://b:1"],
      ["nats://a", "tls://b:1"],
    ],
    ["nats://[::1]:4222", ["nats://[::1]:4222"]],
    ["nats://user:secret@host:4222", ["nats://host:4222"]],
  ])("takes %j", (servers, urls) => {
    expect(target({ servers }).servers).toEqual(urls);
  });

  it.each(["", "http://a", "nats://a:0", "nats://a:99999", "nats://a/b", "nats://a b", []])("refuses %j", (servers) => {
    expect(() => target({ servers })).toThrow(expect.objectContaining({ code: "CONFIG" }));
  });

  it.each([
    "nats://user:secret@a:b:c",
    "nats://user:sec/ret@host:4222",
    "nats://user:sec,ret@host:4222",
    "user:%zzsecret@host",
    "nats://u:secret@a,nats://u:secret2@b",
  ])("shows no part of a password when it refuses %j", (servers) => {
    expect(() => target({ servers })).toThrow(expect.objectContaining({ code: "CONFIG" }));
    expect(() => target({ servers })).not.toThrow(/sec|ret@/);
  });

  it("come from the options, else the environment, else the file, else this machine", () => {
    const config = file("servers.json", `{ "servers": "nats://file" }`);
    expect(target({ servers: "nats://option", config }, { NATS_URL: "nats://env" }).servers).toEqual(["nats://option"]);
    expect(target({ config }, { NATS_URL: "nats://env" }).servers).toEqual(["nats://env"]);
    expect(target({}, { QUORATE_CONFIG: config }).servers).toEqual(["nats://file"]);
    expect(target({}).servers).toEqual([local]);
  });
});

describe("credentials", () => {
  it("are those of the first source that names any", () => {
    const config = file("login.json", `{ "nats": { "token": "file" } }`);
    const env = { NATS_USER: "e", NATS_PASSWORD: "p", QUORATE_CONFIG: config };
    expect(target({ servers: "nats://u:p%40@a", nats: { token: "t" } }, env).credentials).toEqual({ token: "t" });
    expect(target({ servers: "nats://u:p%40@a" }, env).credentials).toEqual({ user: "u", pass: "p@" });
    expect(target({ servers: "nats://t@a" }, env).credentials).toEqual({ token: "t" });
    expect(target({}, env).credentials).toEqual({ user: "e", pass: "p" });
    expect(target({}, { QUORATE_CONFIG: config }).credentials).toEqual({ token: "file" });
  });

  it("are files, whose paths are relative to the configuration that names them", () => {
    file("app.creds", "creds");
    const config = file("creds.json", `{ "nats": { "creds": "app.creds" } }`);
    expect(String(target({ config }).credentials.creds?.())).toBe("creds\n");
    expect(() => target({}, { NATS_CREDS: "/no/such.creds" })).toThrow("/no/such.creds cannot be read (ENOENT)");
  });

  it("ask for TLS when a URL does, or a certificate is named", () => {
    expect(target({ servers: "tls://a" }).credentials.tls).toEqual({});
    const ca = file("ca.pem", "");
    expect(target({}, { NATS_CA: ca }).credentials.tls).toEqual({ caFile: ca });
    expect(target({}).credentials.tls).toBeUndefined();
  });
});

describe("the user", () => {
  it("is named, or the NATS user, or any", () => {
    expect(target({ user: "app" }, { QUORATE_USER: "env" }).user).toBe("app");
    expect(target({ servers: "nats://eve:p@a" }, { QUORATE_USER: "env" }).user).toBe("env");
    expect(target({ servers: "nats://eve:p@a" }).user).toBe("eve");
    expect(target({ servers: "nats://nodes:p@a" }).user).toBe("any");
    expect(target({ servers: "nats://a.b:p@a" }).user).toBe("any");
    expect(target({}).user).toBe("any");
  });

  it.each(["a.b", "*", "", "nodes"])("is refused when it is %j", (user) => {
    expect(() => target({ user })).toThrow(expect.objectContaining({ code: "CONFIG" }));
  });
});

it.each([`{ "server": "a" }`, `{ "nats": { "password": "secret" } }`, "[1]", "{ secret", `{ "nats": { "pass": 1 } }`])(
  "refuses the configuration %s, and shows no value of it",
  (text) => {
    const config = file("wrong.json", text);
    expect(() => target({ config })).toThrow(expect.objectContaining({ code: "CONFIG" }));
    expect(() => target({ config })).not.toThrow("secret");
  },
);

it("hides credentials in the arguments of a command", () => {
  expect(formatCommandLine(["quorate", "kv", "--nats", "nats://u:p@a", "--nats=u:p@b", "get", "x@y"])).toBe(
    "quorate kv --nats nats://***@a --nats=***@b get x@y",
  );
});
