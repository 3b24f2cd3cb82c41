/**
 * Runs the built-in server in a process of its own, so that work for the inspector page delays no heartbeat. It takes
 * the port and the name as nats-server does, and ignores any other flag, also that of the address.
 */
import { parseArgs } from "node:util";
import { serveNats } from "./server.ts";

const options = { port: { type: "string", short: "p" }, name: { type: "string", short: "n" } } as const;
const { values } = parseArgs({ options, strict: false });
serveNats(Number(values.port), String(values.name)).on("error", ({ message }) => {
  console.error(message);
  process.exitCode = 1;
});
