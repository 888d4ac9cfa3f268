import { runByCommand } from "../seed-command.ts";
import { BUGS } from "./bugs.ts";
import type { Bug } from "./bugs.ts";
import { runLeaseSeed } from "./run.ts";

runByCommand<Bug>({
  name: "lease",
  sentence: "Simulates the lease of whole clusters under seeded faults: never may two nodes serve one role.",
  file: "test/simulation/lease/main.ts",
  bugs: BUGS,
  shapes: ["two-nodes-and-witness"],
  run: (seed, bug, isTraced, shape) =>
    runLeaseSeed(seed, bug, isTraced, shape === undefined ? {} : { nodes: 2, hasWitness: true }),
});
