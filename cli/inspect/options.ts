/** The options of `quorate inspect`. */
import type { NatsFlags } from "../input/target.ts";

export interface InspectOptions extends NatsFlags {
  /** `FILE` or `FILE#EXPORT`: a source file to simulate. */
  readonly file?: string;
  readonly finding?: string;
  readonly out?: string;
  readonly runner?: "vitest" | "jest" | "node:test";
  readonly conditions?: readonly string[];
  readonly allowSideEffects?: true;
  readonly cluster?: string;
  readonly data?: string;
  readonly port?: number;
  readonly host: string;
  readonly recording?: string;
  readonly app?: true;
  readonly newKey?: true;
  readonly counts?: string;
  readonly controls?: true;
  readonly showValues?: true;
  readonly json?: true;
}
