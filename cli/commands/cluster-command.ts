/** The shape of a subcommand of `quorate cluster`. */
import type { Command } from "commander";
import type { QuorateClient } from "#services/types/public-types";
import type { TargetOptions } from "../input/target.ts";
import type { Terminal } from "../terminal/output.ts";

export interface ClusterFlags extends TargetOptions {
  readonly members?: readonly string[];
  readonly replicas?: number;
  /** A count for `create-keyspace`, and a switch for `status`. */
  readonly shards?: number | true;
  readonly accept?: true;
  readonly all?: true;
  readonly cancel?: true;
  readonly empty?: true;
  readonly to?: string;
  readonly reuseName?: boolean;
  readonly add?: readonly string[];
  readonly remove?: readonly string[];
  readonly node?: string;
  readonly yes?: true;
  readonly read?: readonly string[];
  readonly write?: readonly string[];
  readonly clear?: true;
  readonly open?: true;
  /** The value of `--timeout`, unless it is the default. */
  readonly givenTimeout?: number | undefined;
}

export interface ClusterCommand {
  readonly name: string;
  readonly does: string;
  readonly takes: readonly (readonly [name: string, what: string])[];
  /** Adds its own options. */
  readonly shape?: (command: Command) => void;
  /** Moves data: waits longer than others. */
  readonly isLong?: true;
  /** A command that destroys data asks this on a terminal. It gets the command's first argument. */
  readonly question?: (name: string) => string;
  readonly example: string;
  /** Checks the arguments and flags together, before the command connects. @throws UsageError */
  readonly check?: (args: readonly string[], options: ClusterFlags) => void;
  /** What it prints: data for --json, and words. */
  readonly run: (
    client: QuorateClient,
    args: readonly string[],
    options: ClusterFlags,
    terminal: Terminal,
  ) => Promise<Printed>;
}

export interface Printed {
  readonly data: unknown;
  readonly words: string;
}

export const done = (words: string): Printed => ({ data: null, words: `${words}\n` });
