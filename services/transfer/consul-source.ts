/** Reads the output of `consul kv export`, and that of Consul's HTTP API, whose fields begin with a capital. */
import { invalid } from "../rpc/arguments.ts";
import type { Fields } from "./records.ts";
import { keepsLeased, type SourceEntry, type SourceOptions, valueOfBytes } from "./source.ts";
import { fromBase64 } from "./tagged-json.ts";

/** Consul Enterprise keeps equal keys apart by these fields. */
const scopes = [
  ["namespace", "Namespace"],
  ["partition", "Partition"],
] as const;

/**
 * The flags with which Consul's client marks locks and semaphores (`LockFlagValue` and `SemaphoreFlagValue` of its
 * package `api`). They are compared as floats, because a tool such as jq may have rounded them.
 */
const lockFlags = [0x2ddccbc058a50c18n, 0xe0f69a2baa414de0n].map(Number);

/** Only the HTTP API prints the session of a key. In the command's output, the flags are all that shows a lock. */
export function isLeasedInConsul(fields: Fields): boolean {
  return Boolean(fields["Session"]) || lockFlags.includes(Number(flagsOf(fields)));
}

function flagsOf(fields: Fields): number | bigint | undefined {
  const flags = fields["flags"] ?? fields["Flags"];
  return typeof flags === "number" || typeof flags === "bigint" ? flags : undefined;
}

/** Returns undefined for a value that is missing or not base64. The HTTP API prints an empty one as null. */
function bytesOf(fields: Fields): Buffer | undefined {
  const value = "value" in fields ? fields["value"] : fields["Value"];
  return fromBase64(value === null ? "" : value);
}

/** Other records can have these fields too, so the user must say which they are. */
export function resemblesConsul(fields: Fields): boolean {
  return ("key" in fields || "Key" in fields) && flagsOf(fields) !== undefined && bytesOf(fields) !== undefined;
}

/**
 * @returns undefined for a skipped key of a session, and for a folder under `--type json`. Consul's page makes a
 *   folder as a key without a value.
 * @throws QuorateError INVALID_ARGUMENT
 */
export function consulEntry(fields: Fields, options: SourceOptions): Omit<SourceEntry, "place"> | undefined {
  const { type, warn } = options;
  const key = fields["key"] ?? fields["Key"];
  const bytes = bytesOf(fields);
  if (typeof key !== "string" || bytes === undefined)
    throw invalid('an entry of Consul has a "key", and a "value" in base64; for other JSON, leave out --format');
  if (isLeasedInConsul(fields) && !keepsLeased(key, options)) return undefined;
  if (fields["flags"] ?? fields["Flags"]) warn("some keys have flags in Consul, which are not imported");
  for (const [name, capitalized] of scopes)
    if (![undefined, null, "", "default"].includes((fields[name] ?? fields[capitalized]) as string))
      warn(
        `some keys have a ${name} in Consul, which is not imported: to keep them apart, export each ${name} alone, and import it with --add-prefix`,
      );
  if (type === "json" && bytes.length === 0 && key.endsWith("/")) {
    warn("the folders of Consul have no JSON value, and are not imported");
    return undefined;
  }
  return { key, value: valueOfBytes(bytes, type) };
}
