/** The options of `quorate up`. */
import type { NodeOptions } from "#services/types/public-types";
import type { NatsFlags } from "../input/target.ts";

export interface UpOptions extends NatsFlags {
  /** The number of nodes. The default is that of the existing cluster, or three for a new one. */
  readonly nodes?: number;
  readonly cluster?: string;
  readonly data: string;
  readonly port?: number;
  readonly embedded?: true;
  readonly fresh?: true;
  readonly yes?: true;
  readonly inspector: boolean;
  /** Whether the inspector may inject faults. It may by default, because the cluster is local. */
  readonly controls?: boolean;
  readonly showValues?: true;
  readonly set?: Record<string, unknown>;
  readonly logLevel: NonNullable<NodeOptions["logLevel"]>;
  readonly json?: true;
}
