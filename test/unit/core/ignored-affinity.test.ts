import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { Command } from "../../../src/model/inputs.ts";
import { Driver } from "./driver.ts";

/** `--ignore-affinity` exempts a role from the rules on one node, and only if the role gets there. */

/** `mail` needs an instance of `farm` on its node. Those run on node1 and node2, and node3 has none. */
function following(): Driver {
  const driver = Driver.started(3);
  driver.role("farm", { possible: ["node1", "node2"], online: false });
  driver.do({ verb: "group.set", group: "farm", instances: 2 });
  driver.do({ verb: "group.online", group: "farm" });
  driver.role("mail", { preferred: ["node1"], online: false });
  driver.do({ verb: "affinity.create", name: "near", type: "SameNode", groups: ["mail", "farm"] });
  driver.do({ verb: "group.online", group: "mail" });
  return driver;
}

function placeOfMail({ state }: Driver): string {
  const view = core.describeGroup(state, "mail");
  return `${view.state} on ${view.ownerNode}`;
}

const TO_NODE2 = { group: "mail", node: "node2", ignoreAffinity: true } as const;
const FAILED_ATTEMPTS: Readonly<Record<string, readonly Command[]>> = {
  "a start on a paused node": [
    { verb: "node.pause", node: "node2" },
    { verb: "group.online", ...TO_NODE2 },
    { verb: "node.resume", node: "node2" },
  ],
  "a cancelled move": [
    { verb: "group.move", ...TO_NODE2 },
    { verb: "group.cancel", group: "mail" },
  ],
};

for (const [attempt, commands] of Object.entries(FAILED_ATTEMPTS))
  test(`after ${attempt}, the rules apply when the role later moves to that node`, () => {
    const driver = following();
    for (const command of commands) driver.command(command);
    driver.settle();
    assert.equal(placeOfMail(driver), "Online on node1");
    driver.do({ verb: "group.move", group: "mail", node: "node2" });
    driver.do({ verb: "group.offline", group: "farm" });
    assert.equal(placeOfMail(driver), "Offline on node2");
  });

test("a start on a node that cannot take the role keeps its exemption on the node where it runs", () => {
  const driver = following();
  driver.do({ verb: "group.move", group: "mail", node: "node3", ignoreAffinity: true });
  driver.do({ verb: "node.pause", node: "node2" });
  driver.do({ verb: "group.online", ...TO_NODE2 });
  driver.do({ verb: "group.offline", group: "mail" });
  driver.do({ verb: "group.online", group: "mail" });
  assert.equal(placeOfMail(driver), "Online on node3");
});
