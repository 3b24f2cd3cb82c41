/** Preloaded into a node, it reports a full disk while the file `<data directory>.full` exists. A real one needs root. */
const fs = require("node:fs");

const { statfsSync } = fs;
const marker = `${process.argv[process.argv.indexOf("--data") + 1]}.full`;
fs.statfsSync = (path) => Object.assign(statfsSync(path), fs.existsSync(marker) && { bavail: 10_000 });
require("node:module").syncBuiltinESMExports();
