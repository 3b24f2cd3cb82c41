/**
 * Preloaded into a node, it strains the process while a file `<data directory>.<fault>` exists. With `hung`, no sync
 * ends. With `ballast`, the process takes 224 MiB more for good. full-disk.cjs has the fault `full`.
 */
const fs = require("node:fs");

const lookMs = 100;
const directory = process.argv[process.argv.indexOf("--data") + 1];
const has = (fault) => fs.existsSync(`${directory}.${fault}`);

const { fdatasync } = fs;
fs.fdatasync = (descriptor, done) => {
  if (has("hung")) setTimeout(() => fs.fdatasync(descriptor, done), lookMs);
  else fdatasync(descriptor, done);
};

const ballast = [];
setInterval(() => {
  if (ballast.length === 0 && has("ballast")) ballast.push(Buffer.alloc(224 * 2 ** 20, 1));
}, lookMs).unref();

require("./full-disk.cjs");
require("node:module").syncBuiltinESMExports();
