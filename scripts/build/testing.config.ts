import { defineConfig } from "vite";

/**
 * Replaces dist/api/testing.js by a bundle. Every test file of a user imports it anew, and loading its 280 modules one by one takes longer than
 * starting the cluster. The bundle is a second copy of that code, which is safe: `connect` gets the test cluster's clients from this copy, and
 * errors are recognised across copies.
 */
export default defineConfig({
  root: `${import.meta.dirname}/../..`,
  logLevel: "warn",
  publicDir: false,
  build: {
    ssr: "dist/api/testing.js",
    outDir: "dist/api",
    emptyOutDir: false,
    target: "node20",
    minify: false,
    rolldownOptions: { output: { entryFileNames: "testing.js", codeSplitting: false, comments: { jsdoc: false } } },
  },
});
