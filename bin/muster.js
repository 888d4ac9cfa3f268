#!/usr/bin/env node
// Runs the command on Node 24: this one, or the one that was installed beside it.
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
// A clone runs the sources. With MUSTER_BUILT it runs dist/, as an installation does.
const isSource = !process.env.MUSTER_BUILT && existsSync(join(root, "src", "cli", "main.ts"));
// The command that is typed most does not load all others.
const isStatus = process.argv[2] === "status";
const entry = isSource
  ? join(root, "src", "cli", isStatus ? "status-main.ts" : "main.ts")
  : join(root, "dist", "src", "cli", isStatus ? "status-main.cjs" : "main.js");

if (Number(process.versions.node.split(".")[0]) >= 24) {
  await import("./compile-cache.js");
  if (entry.endsWith(".cjs")) createRequire(import.meta.url)(entry);
  else await import(entry);
} else {
  const node = installedNode();
  if (node === null) {
    // An installation lacks its own Node if npm did not run install scripts.
    const remedy = isSource
      ? "run 'npm ci' in the directory of muster"
      : "run 'npm rebuild node --ignore-scripts=false' in the project, with -g for a global installation";
    console.error(`muster needs Node 24 or newer. Install it, or ${remedy}. That brings one.`);
    process.exit(78);
  }
  const { spawn } = await import("node:child_process");
  const { constants } = await import("node:os");
  // The channel closes when this process is killed, so the child does not outlive its terminal.
  const child = spawn(node, [entry, ...process.argv.slice(2)], { stdio: ["inherit", "inherit", "inherit", "ipc"] });
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => child.kill(signal));
  child.on("exit", (code, signal) => process.exit(code ?? 128 + constants.signals[signal]));
}

function installedNode() {
  try {
    const path = join(dirname(createRequire(import.meta.url).resolve("node/package.json")), "bin", "node");
    return existsSync(path) ? path : null;
  } catch {
    return null;
  }
}
