/* global __dirname, module, require */
// Pulumi's entry point. It is here so that this directory is the working directory of the program and the provider.
const { existsSync } = require("node:fs");
const { join } = require("node:path");
const { RunError } = require("@pulumi/pulumi");

const program = join(__dirname, "dist", "index.js");
if (!existsSync(program)) {
  const error = new RunError(
    "The program is not built: dist/index.js is missing. Run `npm run build`, then try again.",
  );
  // Without stack frames, as provider/errors/program-error.ts explains.
  error.stack = String(error);
  throw error;
}
module.exports = require(program);
