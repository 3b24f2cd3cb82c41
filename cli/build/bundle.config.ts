import { defineConfig } from "vite";

/**
 * Makes dist/cli/bundled-command.js of what was compiled, and dist/cli/bundled/ of what only some commands load. Packages are loaded from where they
 * are installed.
 */
export default defineConfig({
  root: `${import.meta.dirname}/../..`,
  logLevel: "warn",
  publicDir: false,
  build: {
    ssr: "dist/cli/command.js",
    outDir: "dist/cli",
    emptyOutDir: false,
    target: "node20",
    minify: false,
    sourcemap: true,
    rolldownOptions: {
      // See cli/main.ts.
      external: /^\.\/(?:up\/up|inspect\/inspect|commands\/simulate|commands\/coverage|commands\/draw)\.js$/,
      output: { entryFileNames: "bundled-command.js", chunkFileNames: "bundled/[name].js" },
    },
  },
});
