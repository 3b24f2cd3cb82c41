/** The files in deploy/ use what `quorate node` has. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { parseServers } from "#api/wiring/nats-urls";
import { runCli } from "#cli/program";
import { findTool, systemdTool } from "#test/support/tools";

const folder = join(import.meta.dirname, "../../../deploy");

async function optionsOfNode(): Promise<string[]> {
  let help = "";
  const refuse = (): never => {
    throw new Error("help starts nothing");
  };
  const terminal = { out: (text: string) => void (help += text), err: () => undefined, env: {} };
  await runCli(["node", "--help"], "0", terminal, { connect: refuse, startNode: refuse, up: refuse });
  return [...help.matchAll(/^ {2}--([\w-]+)/gm)].map(([, name = ""]) => name);
}

it("every variable is an option of quorate node", async () => {
  const variables = (await optionsOfNode()).map((name) => `QUORATE_${name.replaceAll("-", "_").toUpperCase()}`);
  expect(variables.length).toBeGreaterThan(10);
  const used = readdirSync(folder).flatMap(
    (file) => readFileSync(join(folder, file), "utf8").match(/QUORATE_\w+/g) ?? [],
  );
  expect(used.length).toBeGreaterThan(5);
  expect(used.filter((variable) => !variables.includes(variable))).toEqual([]);
});

it("the members in Kubernetes are its pods", () => {
  const manifest = readFileSync(join(folder, "kubernetes.yaml"), "utf8");
  const replicas = Number(/replicas: (\d+)/.exec(manifest)?.[1]);
  const members = /QUORATE_MEMBERS, value: "([^"]+)"/.exec(manifest)?.[1];
  expect(members).toBe(Array.from({ length: replicas }, (_, n) => `quorate-${n}`).join(","));
});

it("Kubernetes starts all pods at once, and replaces one only by an eviction that leaves a quorum", () => {
  const manifest = readFileSync(join(folder, "kubernetes.yaml"), "utf8");
  expect(manifest).toMatch(/^ {2}podManagementPolicy: Parallel$/m);
  expect(manifest).toMatch(/^ {2}updateStrategy:\n {4}type: OnDelete$/m);
  expect(manifest).toMatch(/kind: PodDisruptionBudget\n(?:(?!---).*\n)* {2}maxUnavailable: 1$/m);
  expect(parseServers(/name: NATS_URL\s+value: "([^"]+)"/.exec(manifest)?.[1]).urls).toHaveLength(3);
});

it("each deployment with a read-only root has a writable /tmp, which backup and restore need", () => {
  const read = (file: string): string => readFileSync(join(folder, file), "utf8");
  const [, volume] = /^ +- \{ name: (\w+), mountPath: \/tmp \}$/m.exec(read("kubernetes.yaml")) ?? [];
  expect(read("kubernetes.yaml")).toMatch(
    new RegExp(`^ {6}volumes:\\n(?: {8}.*\\n)* {8}- \\{ name: ${volume}, emptyDir: \\{\\} \\}$`, "m"),
  );
  expect(read("Dockerfile")).toMatch(/^VOLUME .*\/tmp\b/m);
  expect(read("quorate.service")).toMatch(/^PrivateTmp=yes$/m);
});

it("the unit reads its configuration as a credential, so that the original can be private", () => {
  const unit = readFileSync(join(folder, "quorate.service"), "utf8");
  const [, name] = /^ExecStart=.* --config \$\{CREDENTIALS_DIRECTORY\}\/(\S+)$/m.exec(unit) ?? [];
  expect(unit).toContain(`\nLoadCredential=${name}:/etc/quorate/node.json\n`);
});

it("the unit restarts a node after any end, but gives up on one that fails at every start", () => {
  const unit = readFileSync(join(folder, "quorate.service"), "utf8");
  const valueOf = (name: string) => new RegExp(`^${name}=(.*)$`, "m").exec(unit)?.[1];
  expect([valueOf("Restart"), valueOf("StartLimitIntervalSec")]).toEqual(["always", "1h"]);
  // The limit is reached only if that many starts, which may take half a minute each, fit into the interval.
  expect(Number(valueOf("StartLimitBurst")) * (Number(valueOf("RestartSec")) + 30)).toBeLessThan(3600);
});

it("the manifest names only variables of ACCESS.md, and only files in the folder of its Secret", () => {
  const manifest = readFileSync(join(folder, "kubernetes.yaml"), "utf8");
  const page = readFileSync(join(folder, "../docs/operations/ACCESS.md"), "utf8");
  expect(manifest.match(/NATS_\w+/g)?.filter((name) => !page.includes(`\`${name}\``))).toEqual([]);
  const folders = manifest.match(/(?<=name: NATS_\w+, value: )\S+(?=\/)/g);
  expect(new Set(folders)).toEqual(new Set(manifest.match(/(?<=name: files, mountPath: )[^,]+/g) ?? ["no mount"]));
});

it("each query of the dashboard selects one cluster", () => {
  const dashboard = JSON.parse(readFileSync(join(folder, "grafana.json"), "utf8"));
  expect(dashboard.templating.list.map(({ name }) => name)).toEqual(["source", "job", "namespace"]);
  const queries = dashboard.panels.flatMap(({ targets }) => targets.map(({ expr }) => expr));
  const unselected = /quorate_\w+\b(?!\{job="\$job", namespace="\$namespace"\})/;
  expect(queries.filter((query) => unselected.test(query))).toEqual([]);
});

const systemdAnalyze = findTool(systemdTool);

it.skipIf(systemdAnalyze === undefined)("systemd accepts the unit", () => {
  // The system scope would create /run/systemd, which only root may do. The user scope parses the same settings.
  const scope = existsSync("/run/systemd") ? "system" : "user";
  const runtime = mkdtempSync(join(tmpdir(), "quorate-systemd-"));
  const { status, stderr } = spawnSync(systemdAnalyze!, [`--${scope}`, "verify", join(folder, "quorate.service")], {
    encoding: "utf8",
    env: { ...process.env, SCOPE: scope, XDG_RUNTIME_DIR: runtime },
  });
  rmSync(runtime, { recursive: true });
  expect([status, stderr]).toEqual([0, ""]);
});

it("the manual lists the alerts of the rule file", () => {
  const page = readFileSync(join(folder, "../docs/operations/MONITORING.md"), "utf8");
  const rules = readFileSync(join(folder, "prometheus-alerts.yaml"), "utf8");
  expect(page.match(/(?<=^\| `)Quorate\w+/gm) ?? []).toEqual(rules.match(/(?<=- alert: )\w+/g));
});
