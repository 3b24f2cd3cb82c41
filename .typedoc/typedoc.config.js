import { requirePublicNames } from "./public-names.js";
import { entries, nameModules } from "./entries.js";
import { layOutPages, unexportedGroup } from "./pages.js";

/** @type {import("typedoc").TypeDocOptions & import("typedoc-plugin-markdown").PluginOptions} */
export default {
  name: "API reference",
  entryPoints: [...entries.keys()],
  out: "../docs/reference/api",
  readme: "none",
  // "missing-exports" documents the types that a signature uses, but no entry exports.
  plugin: [nameModules, requirePublicNames, "typedoc-plugin-missing-exports", "typedoc-plugin-markdown", layOutPages],
  placeInternalsInOwningModule: true,
  excludeExternals: true,
  // TypeDoc numbers equal headings in another order than GitHub, so the links lead to anchors of their own.
  useHTMLAnchors: true,
  anchorPrefix: "api-",
  disableSources: true,
  sort: ["source-order"],
  groupOrder: ["Functions", "Classes", "Variables", "Interfaces", "Type Aliases", "*", unexportedGroup],
  router: "entry",
  theme: "compact",
  hidePageHeader: true,
  hideBreadcrumbs: true,
  expandObjects: true,
  expandParameters: true,
  parametersFormat: "none",
  interfacePropertiesFormat: "table",
  classPropertiesFormat: "table",
  typeAliasPropertiesFormat: "table",
  typeDeclarationFormat: "table",
  propertyMembersFormat: "table",
  tableColumnSettings: { hideInherited: true, hideModifiers: true, hideOverrides: true, hideSources: true },
  // `npm run check` has the type check, with the project's own compiler.
  skipErrorChecking: true,
  treatWarningsAsErrors: true,
};
