import { requirePublicNames } from "./public-names.js";
import { entries, nameModules } from "./entries.js";

/** @type {import("typedoc").TypeDocOptions} */
export default {
  name: "Quorate",
  entryPoints: [...entries.keys()],
  out: "html",
  readme: "none",
  // The last plugin documents the types that a signature uses, but no entry exports.
  plugin: [nameModules, requirePublicNames, "typedoc-plugin-missing-exports"],
  internalModule: "referenced types",
  excludeExternals: true,
  disableSources: true,
  sort: ["source-order"],
  // `npm run check` has the type check, with the project's own compiler.
  skipErrorChecking: true,
  treatWarningsAsErrors: true,
};
