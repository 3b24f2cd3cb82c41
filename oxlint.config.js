/**
 * Linter settings. The layer table is in .oxlint/layers.js; test/verification/gates proves that each rule here fires on a planted
 * violation, and that the run over the repository reads every source file.
 */
import { productFolders } from "./.oxlint/layers.js";

const sourceFolders = [...productFolders, "bench"];

/** Time, randomness and the like come in through ports (protocol/ports.ts). */
const bannedGlobals = [
  "Date",
  "performance",
  "setTimeout",
  "setInterval",
  "setImmediate",
  "queueMicrotask",
  "crypto",
  "fetch",
  "WebSocket",
].map((name) => ({ name, message: "comes in through a port: protocol/ports.ts" }));

const bannedProperties = [
  { object: "Math", property: "random", message: "randomness comes in through the port Random" },
  { object: "process", property: "nextTick", message: "use Clock.defer" },
  { object: "process", property: "hrtime", message: "use Clock.now" },
  { object: "process", property: "exit", message: "only cli ends the process" },
  { object: "AbortSignal", property: "timeout", message: "use Clock.setTimer" },
  ...["Date", "performance", "setTimeout", "setInterval", "setImmediate", "queueMicrotask", "crypto"].flatMap(
    (property) => [
      { object: "globalThis", property, message: "comes in through a port" },
      { object: "global", property, message: "comes in through a port" },
    ],
  ),
];

const bannedImports = [
  { name: "node:timers", message: "use Clock" },
  { name: "node:timers/promises", message: "use Clock" },
  { name: "node:perf_hooks", message: "use Clock" },
  {
    name: "node:crypto",
    importNames: ["randomBytes", "randomUUID", "randomInt", "randomFillSync", "randomFill", "webcrypto", "default"],
    message: "randomness comes in through the port Random",
  },
];

/** Files that implement ports, and layers that are not part of a node. Each entry has its reason. */
const portFiles = [
  "api/**", // the composition root: holds the production ports
  "cli/**", // runs in a terminal, for people
  "visualizer/page/**", // runs in a browser, for people
  "coverage/run/waiting.ts", // waits for systems that are no part of a node
  "coverage/project/**", // runs in the command, beside the user's code
  "visualizer/workbench/**", // does the same
  "visualizer/application/opaque-values.ts", // formats the user's dates, and reads no clock
  "coverage/{engine/freeze.ts,frozen/*}", // makes time and chance of others stand still
  "services/storage/database/abstract-level-adapter.ts", // implements the port Database
  "services/backup/{file-format,replaced-files,sorted-spool}.ts", // give temporary files unique names, and a backup its date
  "services/transfer/{tagged-json,date-text}.ts", // convert dates that are users' values, and read no clock
  "docs/examples/**", // are users' programs
  "actors/{storage/drop-list,calls/durable,calls/overview,step/at}.ts", // turn stored times into dates, and read no clock
  "gateway/discovery.ts", // formats the time of the port Clock
  "services/rpc/values/value-text.ts", // draws a mark that no user's text can contain
  "scripts/**",
  "test/**",
  "bench/**",
];

/** Files that may apply `instanceof` to built-in classes. Each entry has its reason. */
const oneRealmFiles = [
  "{common/realms,protocol/msgpack}.ts", // fall back to a check that holds across realms
  "services/rpc/values/value-walk.ts", // does the same
  "services/rpc/values/value-pack.ts", // checks what it has just decoded
  "services/rpc/values/value-text.ts", // prints values that it has just decoded
  "services/transfer/tagged-json.ts", // converts values that it has just decoded or parsed
  "visualizer/application/opaque-values.ts", // uses it only in a browser
  "simulation/**", // checks only its own errors
  "coverage/**", // shares a realm with the machine under test
  "cli/**", // runs in a process of its own
  "visualizer/page/**", // runs in a browser
  "visualizer/workbench/**", // shares a realm with the machine that it simulates
  "test/**",
  "bench/**",
];

const layers = [...sourceFolders, "test"];
/** A planted file below test/fixtures/gates/ is judged as if it stood at the root. */
const everywhere = (paths) => paths.flatMap((path) => [path, `test/fixtures/gates/${path}`]);

/** Planted files are judged by the layer they stand for, not as tests. */
const planted = layers
  .filter((layer) => !["api", "cli", "test", "bench"].includes(layer))
  .map((layer) => `test/fixtures/gates/${layer}/**`);

export default {
  plugins: ["eslint", "typescript", "oxc", "import", "unicorn", "promise", "vitest"],
  jsPlugins: ["./.oxlint/layers.js"],
  categories: { correctness: "error" },
  options: { typeAware: true, denyWarnings: true, reportUnusedDisableDirectives: "error" },
  env: { es2024: true, node: true },
  ignorePatterns: ["dist/**", "node_modules/**", "coverage-report/**"],
  rules: {
    "layers/imports": "error",
    "layers/realms": "error",
    "layers/signals": "error",
    "import/no-cycle": ["error", { ignoreTypes: false }],
    "import/no-default-export": "error",
    "import/no-self-import": "error",
    "import/no-duplicates": "error",
    "no-restricted-globals": ["error", ...bannedGlobals],
    "no-restricted-properties": ["error", ...bannedProperties],
    "no-restricted-imports": ["error", { paths: bannedImports }],
    // Only common/xstate-internals.ts may use the private fields of a package.
    "no-underscore-dangle": ["error", { allowInArrayDestructuring: true }],
    "no-console": "error",
    "no-eval": "error",
    "no-var": "error",
    "prefer-const": "error",
    eqeqeq: "error",
    "no-param-reassign": "error",
    "no-unused-vars": ["error", { argsIgnorePattern: "^_", caughtErrorsIgnorePattern: "^_" }],
    "typescript/no-explicit-any": "error",
    // A test that replaces a module names its type where it does so.
    "typescript/consistent-type-imports": [
      "error",
      { fixStyle: "inline-type-imports", disallowTypeAnnotations: false },
    ],
    "typescript/no-floating-promises": "error",
    "typescript/no-misused-promises": "error",
    "typescript/await-thenable": "error",
    "typescript/only-throw-error": "error",
    "typescript/prefer-promise-reject-errors": "error",
    "typescript/switch-exhaustiveness-check": ["error", { considerDefaultExhaustiveForUnions: true }],
    "typescript/return-await": ["error", "error-handling-correctness-only"],
    // `PeerId | ""` says more than `string`.
    "typescript/no-redundant-type-constituents": "off",
    // Ports are interfaces with methods, and are handed on as functions: what implements them does not rely on `this`.
    "typescript/unbound-method": "off",
    "typescript/no-meaningless-void-operator": "off",
    "promise/no-callback-in-promise": "off",
    "unicorn/no-new-array": "off",
    "vitest/no-conditional-expect": "off",
    // A copy made before the original changes under the loop is meant.
    "unicorn/no-useless-spread": "off",
    "vitest/no-focused-tests": "error",
    "vitest/no-disabled-tests": "off",
    "vitest/expect-expect": "off",
    "vitest/require-mock-type-parameters": "off",
    "vitest/no-conditional-tests": "off",
  },
  overrides: [
    {
      files: everywhere(portFiles),
      excludeFiles: planted,
      rules: { "no-restricted-globals": "off", "no-restricted-properties": "off", "no-restricted-imports": "off" },
    },
    {
      // protocol/ and machines/ are pure: what they do not import they must not reach as a global either.
      files: everywhere(["protocol/**", "machines/**", "common/*.ts"]),
      rules: {
        "no-restricted-globals": [
          "error",
          ...bannedGlobals,
          ...["process", "Buffer", "console", "globalThis", "global", "require"].map((name) => ({
            name,
            message: "protocol/, machines/ and the top of common/ are pure",
          })),
        ],
      },
    },
    {
      files: ["api/inspection/inspector-connection.ts", "cli/**", "bench/**", "scripts/**", "test/**"],
      excludeFiles: planted,
      rules: { "no-console": "off" },
    },
    {
      // These folders get no signal from an application.
      files: ["common/waits.ts", "{cli,simulation,visualizer,docs,test,bench}/**"],
      excludeFiles: planted,
      rules: { "layers/signals": "off" },
    },
    { files: oneRealmFiles, excludeFiles: planted, rules: { "layers/realms": "off" } },
    { files: ["**/*.config.*", ".oxlint/**"], rules: { "import/no-default-export": "off" } },
  ],
};
