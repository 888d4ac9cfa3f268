// `muster status` as the package runs it. Node's own cache has only what is compiled before a file runs, and this one
// all that a whole run needed. It lies where compile-cache.js has its own. Without write access nothing is kept.
const { mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } = require("node:fs");
const { Script } = require("node:vm");

const filename = `${__dirname}/../dist/src/cli/status-main.cjs`;
const directory = `${__dirname}/../node_modules/.cache/muster`;
const cache = `${directory}/status${process.argv.length > 3 ? "-with-options" : ""}`;
// V8 compares only its version, its options and the length of the source.
const mark = Buffer.from(`${statSync(filename).ctimeMs} ${process.version}\n`);

const source = `(function (require, __filename) {${readFileSync(filename, "utf8")}\n})`;
const script = new Script(source, { filename, cachedData: kept() });
if (script.cachedDataRejected !== false) process.on("exit", (code) => code === 0 && keep());
script.runInThisContext()(require, filename);

function kept() {
  try {
    const all = readFileSync(cache);
    return mark.equals(all.subarray(0, mark.length)) ? all.subarray(mark.length) : undefined;
  } catch {
    return undefined;
  }
}

/** Whole or not at all, also when the power fails. */
function keep() {
  const unfinished = `${cache}.${process.pid}`;
  try {
    mkdirSync(directory, { recursive: true });
    try {
      writeFileSync(unfinished, Buffer.concat([mark, script.createCachedData()]), { mode: 0o644, flush: true });
      renameSync(unfinished, cache);
    } finally {
      rmSync(unfinished, { force: true });
    }
  } catch {
    // The next run compiles again.
  }
}
