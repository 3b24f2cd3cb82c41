import { parseArgs } from "node:util";

/**
 * Parses a script's command line. For `--help` or a wrong flag, it prints the usage and ends the process.
 * @param {string} usage
 * @param {import("node:util").ParseArgsConfig["options"]} [flags]
 * @returns {{ values: Record<string, unknown>, positionals: string[] }}
 */
export function readArguments(usage, flags) {
  try {
    const parsed = parseArgs({ options: { ...flags, help: { type: "boolean", short: "h" } }, allowPositionals: true });
    if (parsed.values.help !== true) return parsed;
    console.log(usage);
    return process.exit(0);
  } catch (error) {
    const [cause] = /** @type {Error} */ (error).message.split(". ");
    console.error(`error: ${cause}\n${usage}`);
    return process.exit(2);
  }
}
