import assert from "node:assert/strict";
import { test } from "node:test";
import { runStory } from "../../stories/story.ts";

test("the hold of a role is shown once, also if a name in its reason has the same words", () => {
  const { log } = runStory(`cluster node1
    role create phone
    resource create "music on hold" --role phone
    broken "music on hold"
    role start phone
    wait 1min
    role hold phone
    roles`);
  assert.match(log, /role +phone: .*music on hold.*It is on hold/);
  assert.equal(log.split("It is on hold").length, 2);
});
