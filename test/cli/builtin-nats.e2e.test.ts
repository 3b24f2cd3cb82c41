/** The built-in server of `quorate up` answers as nats-server does, and keeps the limits of docs/reference/PLATFORMS.md. */
import { once } from "node:events";
import { type AddressInfo, connect, type Server } from "node:net";
import { afterEach, beforeEach, expect, it, onTestFinished } from "vitest";
import { OperationParser } from "#cli/up/builtin-nats/parser";
import { serveNats } from "#cli/up/builtin-nats/server";
import { startTestNats, type TestNats } from "#test/support/nats-server";

let real: TestNats;
let server: Server;
// Each test has its own servers. A server notices a closed socket only later, and until then a subscription of an
// earlier test would take messages, or count as a responder.
beforeEach(async () => void (real = await startTestNats()));
afterEach(() => real.stop());
beforeEach(async () => void (await once((server = serveNats(0, "test")), "listening")));
afterEach(() => void server.close());

const hello = (options = {}) =>
  `CONNECT ${JSON.stringify({ verbose: false, pedantic: false, headers: true, protocol: 1, ...options })}\r\n`;
const pub = (address: string, text = "x") => `PUB ${address} ${Buffer.byteLength(text)}\r\n${text}\r\n`;
const withHeaders = "HPUB a r 18 20\r\nNATS/1.0\r\nK: v\r\n\r\nhi\r\n";

/** `say` returns what the server has sent up to the answer to a final PING, or up to the end of the connection. */
function dial(port = (server.address() as AddressInfo).port) {
  const socket = connect(port, "127.0.0.1").setEncoding("utf8");
  onTestFinished(() => void socket.destroy());
  let text = "";
  let settle = (): void => undefined;
  socket.on("error", () => undefined).on("close", () => settle());
  socket.on("data", (chunk: string) => (text += chunk).includes("PONG\r\n") && settle());
  const say = async (input: string): Promise<string> => {
    text = "";
    socket.resume().write(`${input}PING\r\n`);
    await new Promise<void>((resolve) => (settle = resolve));
    return text.replaceAll(/^(?:INFO .*|PING)\r\n/gm, "");
  };
  return { socket, say };
}

const subjects = ["a", "a.b", "a.b.c", "b.b", "a..b", "a.à"].map((subject) => pub(subject)).join("");
const sessions = {
  ...Object.fromEntries(
    ["a", "a.*", "a.>", "*.b", ">", "a.b*", "a.à", "a..b", ">.a"].map((pattern) => [
      `a subscription to ${pattern}`,
      `${hello()}SUB ${pattern} 1\r\n${subjects}`,
    ]),
  ),
  "a payload that is empty, or looks like an operation": `${hello()}SUB a 1\r\n${pub("a r", "")}${pub("a", "\r\nUNSUB 1\r\n")}`,
  headers: `${hello()}SUB a 1\r\n${withHeaders}`,
  "lower case, tabs and verbose mode": `connect {}\r\nsub\ta  1\r\npub a 1\r\nx\r\nunsub 1\r\n${pub("a")}`,
  "a limit of messages": `${hello()}SUB a 1\r\n${pub("a")}UNSUB 1 2\r\n${pub("a").repeat(3)}UNSUB 9\r\n`,
  "a repeated subscription id": `${hello()}SUB a 1\r\nSUB b 1\r\n${pub("a")}${pub("b")}`,
  "no echo": `${hello({ echo: false })}SUB a 1\r\n${pub("a")}`,
  "the largest payload": `${hello()}SUB a 1\r\n${pub("a", "x".repeat(2 ** 20))}`,
  "a larger payload": `${hello()}PUB a ${2 ** 20 + 1}\r\n`,
  "a browser's request": `POST / HTTP/1.1\r\n\r\n${pub("a")}`,
};

it.each(Object.entries(sessions))("answers as nats-server does: %s", async (_, input) => {
  expect(await dial().say(input)).toBe(await dial(real.port).say(input));
});

it("gives a message to one member of each queue group, and its headers only to clients that take them", async () => {
  for (const port of [real.port, undefined]) {
    const receiver = dial(port);
    await receiver.say(`${hello({ headers: false })}SUB a q 1\r\nSUB * q 1b\r\nSUB a other 2\r\nSUB a 3\r\n`);
    receiver.socket.pause();
    await dial(port).say(hello() + withHeaders);
    const sids = (await receiver.say("")).match(/(?<=^MSG a )\d(?=b? r 2\r\nhi\r\n)/gm);
    expect(sids?.toSorted()).toEqual(["1", "2", "3"]);
  }
});

it("reports a request without responders, if the client has asked for that", async () => {
  const request = `SUB inbox.* 1\r\n${pub("nobody inbox.7")}`;
  for (const port of [real.port, undefined]) {
    const answer = await dial(port).say(hello({ no_responders: true }) + request);
    expect(answer).toMatch(/^HMSG inbox\.7 1 (\d+) \1\r\nNATS\/1\.0 503\r\n/);
    expect(await dial(port).say(hello() + request)).toBe("PONG\r\n");
  }
});

it("reads the same operations from single bytes", () => {
  const input = Buffer.from(sessions.headers + subjects);
  const parser = new OperationParser();
  const operations = [...input].flatMap((byte) => [...parser.read(Buffer.of(byte))]);
  expect(operations).toHaveLength(9);
  expect(operations).toEqual([...new OperationParser().read(input)]);
});

it.each(["PUB a -1", "PUB a", "PUB a b c 1", "HPUB a 3 2", "PUB a 1\r\nxy", "SUB a", "UNSUB", "CONNECT {"])(
  "ends only the connection that sends %j",
  async (line) => {
    const other = dial();
    expect(await dial().say(`${line}\r\n`)).toBe("-ERR 'Unknown Protocol Operation'\r\n");
    expect(await other.say("")).toBe("PONG\r\n");
  },
);

it("listens on loopback only, for at most 256 connections", async () => {
  expect(server.address()).toMatchObject({ address: "127.0.0.1" });
  for (let count = 0; count < 256; count += 1) expect(await dial().say("")).toBe("PONG\r\n");
  let text = "";
  await once(
    dial().socket.on("data", (chunk: string) => (text += chunk)),
    "close",
  );
  expect(text).toContain("Maximum Connections Exceeded");
});

it("takes lines of 4,096 bytes, and 10,000 subscriptions", async () => {
  const line = (bytes: number) => `${hello()}SUB ${"a".repeat(bytes - 6)} 1\r\n`;
  expect(await dial().say(line(4096))).toBe("PONG\r\n");
  expect(await dial().say(line(4097))).toContain("Maximum Control Line Exceeded");
  const client = dial();
  const many = Array.from({ length: 9999 }, (_, sid) => `SUB a ${sid}\r\n`).join("");
  expect(await client.say(hello() + many)).toBe("PONG\r\n");
  expect(await client.say("SUB a more\r\n")).toContain("Maximum Subscriptions Exceeded");
});

it("disconnects a subscriber that does not read", async () => {
  const slow = dial();
  await slow.say(`${hello()}SUB a 1\r\n`);
  slow.socket.pause();
  const sender = dial();
  await sender.say(`${hello({ no_responders: true })}SUB inbox 1\r\n`);
  const mebibyte = pub("a inbox", "x".repeat(2 ** 20));
  let sent = 0;
  while (sent < 200 && (await sender.say(mebibyte)) === "PONG\r\n") sent += 1;
  expect(sent).toBeGreaterThanOrEqual(64);
  expect(sent).toBeLessThan(200);
});
