/** Fetches the missing programs once, before any test file starts. skip-reporter.ts names those that could not be fetched. */
import { hasApt } from "#cli/up/debian-packages";
import { findNatsServer } from "#cli/up/nats-server";
import { fetchTool, findTool, tools } from "./tools.ts";

const print = (text: string): void => void process.stderr.write(`${text}\n`);

export async function setup(): Promise<void> {
  if (!(await hasApt())) return;
  const fetches = tools
    .filter((tool) => findTool(tool) === undefined)
    .map(async (tool) => {
      const progress = (text: string): void => print(`${tool.name}: ${text}`);
      progress("not installed; unpacking Debian's packages into the cache");
      await fetchTool(tool, progress).catch((error: Error) => progress(`could not be fetched: ${error.message}`));
    });
  await Promise.all([...fetches, findNatsServer({ progress: print })]);
}
