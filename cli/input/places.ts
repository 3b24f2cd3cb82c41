/** The one check of paths and addresses, whether they come from flags, the environment or a configuration file. */
import type { Option } from "commander";
import { redact } from "#common/secrets";

/**
 * Objects to an empty path or address, which is what an unset variable gives: it would mean the current directory, or
 * every network interface. A credential in such a place would become the name of a file.
 * @returns the words that follow the option's name in the error, or undefined if the value is fine.
 */
export function objectionTo(option: Option, value: unknown): string | undefined {
  const [, kind] = /<(file|dir|address|seed)/.exec(option.flags) ?? [];
  if (kind === undefined || option.long === "--config") return undefined;
  const wanted = `takes ${kind === "dir" ? "a directory" : kind === "address" ? "an address" : `a ${kind}`}`;
  const texts = [value].flat().filter((one) => typeof one === "string");
  if (texts.includes("")) return `${wanted}, not an empty text`;
  return texts.some((text) => redact(text) !== text) ? `${wanted}, not credentials` : undefined;
}
