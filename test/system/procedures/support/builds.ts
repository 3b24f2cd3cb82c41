/** The builds that a site can install: this one, and the releases that test/releases/upgrade.mjs provides. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { connect } from "#api/quorate";
import { longTimeouts } from "#test/support/long-timeouts";
import { allKinds, type Kind } from "./kinds.ts";
import { root } from "./pages.ts";

export interface Build {
  readonly name: string;
  /** The script of the command `quorate`. */
  readonly command: string;
  readonly connect: typeof connect;
  /** The settings of its nodes. With them, no leader changes and no command fails because the machine is loaded. */
  readonly settings: readonly string[];
  /** The kinds of data that it can store. */
  readonly kinds: readonly Kind[];
}

const patient = [...longTimeouts.split(" "), "requestTimeoutMs=120000", "changeTimeoutMs=15000"];

/** The lowest rate makes a refill of a few hundred keys last for seconds, as that of a large ring does at the default rate. */
const slowHandoffs = "ringHandoffRate=50";

export const thisBuild: Build = {
  name: "this",
  command: join(root, "dist/cli/main.js"),
  connect,
  settings: [...patient, slowHandoffs],
  kinds: allKinds,
};

export async function release(name: string): Promise<Build> {
  const releases = process.env["QUORATE_RELEASES"];
  if (releases === undefined) throw new Error('start this test with "node test/releases/upgrade.mjs FILE"');
  const checkout = join(releases, name);
  const { bin, exports } = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8"));
  const entry = (await import(pathToFileURL(join(checkout, exports["."].default)).href)) as Pick<Build, "connect">;
  return {
    name,
    command: join(checkout, bin.quorate),
    connect: entry.connect,
    settings: name === "5ade1a5" || name === "b3d3653" ? patient : thisBuild.settings,
    kinds: name === "5ade1a5" ? ["entries", "ring"] : allKinds,
  };
}
