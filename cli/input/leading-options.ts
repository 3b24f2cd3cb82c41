/** Lets the options of the connection stand before the command, as in `quorate --nats URL kv get demo alice`. */

/** The options that say which cluster a command talks to, and how. Each takes a value. */
const connectionFlags: ReadonlySet<string> = new Set([
  "--nats",
  "--config",
  "--user",
  "--cluster",
  "--data",
  "--timeout",
]);
/** The commands that have subcommands. */
export const commandGroups: ReadonlySet<string> = new Set(["kv", "counter", "ring", "cluster", "actors"]);

/**
 * Moves such options, and `--json`, directly behind the command's name, where the command parses them as its own. So a
 * later repetition still wins, and nothing after the name is touched.
 */
export function withCommandFirst(args: readonly string[]): readonly string[] {
  const names: string[] = [];
  const options: string[] = [];
  let at = 0;
  while (at < args.length && lacksName(names)) {
    const word = args[at] as string;
    const [flag = ""] = word.split("=", 1);
    const isOption = word === "--json" || connectionFlags.has(flag);
    if (!isOption && word.startsWith("-")) break;
    const length = connectionFlags.has(word) ? 2 : 1;
    (isOption ? options : names).push(...args.slice(at, at + length));
    at += length;
  }
  // Without a command, the complaint should be about that, and not about an unknown option.
  const hasCommand = !lacksName(names) && !names.includes("help");
  return [...names, ...options.filter((word) => hasCommand || word === "--json"), ...args.slice(at)];
}

function lacksName([first, second]: readonly string[]): boolean {
  return first === undefined || (second === undefined && commandGroups.has(first));
}
