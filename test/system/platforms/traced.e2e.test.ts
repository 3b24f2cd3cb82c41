/** The tracer of Next.js and Nuxt finds the files that an entry starts or reads. Source: docs/reference/API.md. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { beforeAll, expect, it } from "vitest";
import { root, run, workspace } from "./programs.ts";

const cwd = workspace();
beforeAll(async () => {
  await run(["npm", "install", "--prefix=.", "--ignore-scripts", "@vercel/nft"], { cwd });
});

const thread = ["api/thread/worker.js"];
const page = ["visualizer/page/index.html", "visualizer/chart/layout-worker.js", "visualizer/drawings.json.gz"];
const compiler = ["coverage/project/loader/compiler-thread.js"];
const needs = { "api/quorate": thread, "api/client": [], "api/inspector": page, "coverage/coverage": compiler };

it.each(Object.entries(needs))("a trace of %s has %j, and no such file of another entry", async (entry, needed) => {
  const { nodeFileTrace } = createRequire(join(cwd, "package.json"))("@vercel/nft");
  for (const folder of ["dist", "dist/cjs"]) {
    const options = { base: root, ignore: (path: string) => !path.startsWith("dist") };
    const { fileList } = await nodeFileTrace([join(root, folder, `${entry}.js`)], options);
    expect([...thread, ...page, ...compiler].filter((file) => fileList.has(join("dist", file)))).toEqual(needed);
  }
});
