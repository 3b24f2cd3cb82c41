/**
 * Lets the package run in an ES module that esbuild has bundled. The NATS client is CommonJS and requires modules of Node.js. In such a bundle,
 * esbuild passes these calls to a global `require`, and throws "Dynamic require … is not supported" if there is none.
 *
 * The global is defined only in that case. Entries import this module first, so that it runs before the NATS client is loaded.
 */
function isRequireBroken(): boolean {
  if (typeof require !== "function") return false;
  try {
    require("node:util");
    return false;
  } catch {
    return true;
  }
}

// `createRequire` is not imported, because many such bundles begin with a banner that imports the same name, and the two would collide.
if (isRequireBroken()) globalThis.require = process.getBuiltinModule("node:module").createRequire(import.meta.url);
