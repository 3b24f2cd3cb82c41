/** Runs a gateway, and answers each message of its parent with the memory that it keeps. It needs `--expose-gc`. */
import { startGateway } from "quorate/gateway";

await startGateway({ cluster: "demo", servers: process.argv[2] });
process.on("message", () => {
  globalThis.gc();
  // The memory of Buffers is released after the collection that has found them.
  setImmediate(() => {
    globalThis.gc();
    const { heapUsed, external } = process.memoryUsage();
    process.send(heapUsed + external);
  });
});
process.on("disconnect", () => process.exit());
process.send(0);
