import { createProgram } from "./program.ts";
import { run } from "./run.ts";
import { start } from "./start.ts";

await start(process.argv.slice(2), (args) => run(args, createProgram));
