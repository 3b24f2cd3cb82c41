/** `quorate up` deletes only what it has made. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import fc from "fast-check";
import { expect, it, onTestFinished } from "vitest";
import { refuseForeignData, removeData } from "#cli/up/own-files";

const ofCluster = ["nodes/n1/facts.a", "nodes/n12.deleted/facts.a", "logs/n1.log", "up.json"];
const ofProject = ["nodes/Invoice.ts", "nodes/n8n/index.ts", "logs/access.log", "logs/n1.log.old", "src/main.ts"];

function directoryWith(files: readonly string[], clusterFile?: string): string {
  const directory = mkdtempSync(join(tmpdir(), "quorate-own-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const file of files) {
    mkdirSync(dirname(join(directory, file)), { recursive: true });
    writeFileSync(join(directory, file), "text");
  }
  if (clusterFile !== undefined) writeFileSync(join(directory, "cluster.json"), clusterFile);
  return directory;
}

const filesIn = (directory: string) =>
  readdirSync(directory, { recursive: true, encoding: "utf8" }).filter((path) =>
    statSync(join(directory, path)).isFile(),
  );

it("removes all of a cluster, and nothing of the project around it", () => {
  const law = fc.property(fc.subarray(ofCluster), fc.subarray(ofProject), (cluster, project) => {
    const directory = directoryWith([...cluster, ...project], '{"cluster":"demo","nodes":["n1"]}');
    refuseForeignData(directory);
    removeData(directory);
    expect(new Set(filesIn(directory))).toEqual(new Set(project.map((path) => join(path))));
  });
  fc.assert(law, { numRuns: 30 });
});

it.each([...ofCluster, "cluster.json"])("refuses a directory with a foreign %s", (file) => {
  expect(() => refuseForeignData(directoryWith([file]))).toThrow(expect.objectContaining({ code: "CONFIG" }));
});

it("accepts a project whose files a cluster would not touch", () => {
  expect(() => refuseForeignData(directoryWith(ofProject))).not.toThrow();
});
