import { runByCommand } from "../simulation/seed-command.ts";

/** A simulation for violations.test.ts. Seed 2 fails, and so does every seed with the deliberate bug. */
runByCommand({
  name: "toy",
  sentence: "",
  file: "test/runner/simulates.ts",
  bugs: ["careless"],
  run: (seed, bug) => ({
    error: seed === 2 || bug !== null ? "n1 and n2 serve web" : null,
    trace: "",
    virtualMs: 0,
    counts: new Map(),
  }),
});
