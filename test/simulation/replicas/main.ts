import { runByCommand } from "../seed-command.ts";
import { BUGS, weakenedRules } from "./bugs.ts";
import type { Bug } from "./bugs.ts";
import type { Rules } from "./rules.ts";
import { runReplicaSeed } from "./run.ts";

const weakened = new Map<Bug | null, Rules>();
for (const bug of BUGS) weakened.set(bug, await weakenedRules(bug));

runByCommand<Bug>({
  name: "replicas",
  sentence: "Runs the members of a replicated database under seeded faults: no acknowledged commit may be lost.",
  file: "test/simulation/replicas/main.ts",
  bugs: BUGS,
  expected: [
    ...["take", "drop", "add", "rebuild", "commitUpgrade", "abortUpgrade"].flatMap((kind) => [
      `${kind} recorded`,
      `${kind} refused`,
    ]),
    ...["rewind", "copy", "setAside"].map((action) => `standby: ${action}`),
    "acknowledged by a deposed primary",
    "confirmed after unfollow",
    "connected while ahead",
    "released by an earlier setting",
    "rewind interrupted",
    "no answer",
    "sent to the subscriber",
    "upgrade finished",
    "upgrade taken back",
  ],
  run: (seed, bug, isTraced) => runReplicaSeed(seed, weakened.get(bug), isTraced),
});
