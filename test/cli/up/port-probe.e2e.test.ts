/** `quorate up` takes the usual port of NATS only if no other server answers there. */
import { once } from "node:events";
import { type AddressInfo, createServer, Server } from "node:net";
import { expect, it, onTestFinished, vi } from "vitest";
import { isPortFree } from "#cli/up/port-probe";

async function listener(): Promise<{ server: Server; port: number }> {
  const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return { server, port: (server.address() as AddressInfo).port };
}

it("a port is free once its server has closed", async () => {
  const { server, port } = await listener();
  expect(await isPortFree(port)).toBe(false);
  await once(server.close(), "close");
  expect(await isPortFree(port)).toBe(true);
});

it("a port that answers is taken, even where it can be bound a second time", async () => {
  const { port } = await listener();
  // Linux refuses the second bind that macOS allows, so the probe gets another port here.
  const { listen } = Server.prototype;
  vi.spyOn(Server.prototype, "listen").mockImplementation(function (this: Server, _port, ...rest) {
    return Reflect.apply(listen, this, [0, ...rest]);
  });
  expect(await isPortFree(port)).toBe(false);
});
