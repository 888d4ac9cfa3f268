// `muster status` as the package runs it. What was compiled is kept where compile-cache.js keeps it. That file is not
// used here, because it would load what Node needs for modules of the newer kind.
require("node:module").enableCompileCache(`${__dirname}/../node_modules/.cache/muster`);
require("../dist/src/cli/status-main.cjs");
