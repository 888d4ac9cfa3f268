#!/usr/bin/env node
// Runs the command. Older releases of Node must be able to parse this file, so that they get its message.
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

if (Number.parseInt(process.versions.node) < 26) {
  console.error(`muster needs Node 26 or newer, and ${process.execPath} is ${process.version}.`);
  console.error("Install it from https://nodejs.org, or use Muster's Debian package, which brings its own.");
  process.exit(78);
}
await import("./compile-cache.js");
if (entry.endsWith(".cjs")) createRequire(import.meta.url)(entry);
else await import(entry);
