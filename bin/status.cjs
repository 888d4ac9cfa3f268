// `muster status` as the package runs it. To compile it takes longer than to run it, so what was compiled is kept
// where compile-cache.js keeps it. That file is of the newer kind, whose loader alone would take as long.
require("node:module").enableCompileCache(`${__dirname}/../node_modules/.cache/muster`);
require("../dist/src/cli/status-main.cjs");
