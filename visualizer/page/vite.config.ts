import { defaultClientConditions, defineConfig } from "vite";

/**
 * Builds the inspector's page into dist/visualizer/page, as one script and one style sheet without external resources.
 */
export default defineConfig({
  root: import.meta.dirname,
  base: "/",
  logLevel: "warn",
  // The page is built while the compiler writes dist/, so `#machines/...` has to resolve to the sources.
  resolve: { conditions: ["quorate-source", ...defaultClientConditions] },
  // Calls of `h` need no `children` property, which makes the script smaller than the automatic runtime does.
  oxc: {
    jsx: { runtime: "classic", pragma: "_h", pragmaFrag: "_Fragment" },
    jsxInject: 'import { h as _h, Fragment as _Fragment } from "preact"',
  },
  build: {
    outDir: "../../dist/visualizer/page",
    emptyOutDir: true,
    target: "es2022",
    modulePreload: { polyfill: false },
    assetsInlineLimit: 0,
    // The licences of the bundled packages require their notices to go with their code.
    license: { fileName: "THIRD-PARTY-LICENSES.md" },
  },
});
