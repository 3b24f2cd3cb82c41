/** Loads main.ts through Vite, because Node.js 20 runs no TypeScript. */
import { runnerImport } from "vite";

await runnerImport(`${import.meta.dirname}/main.ts`, { configFile: false, logLevel: "error" });
