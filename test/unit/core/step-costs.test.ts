import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { readsOf } from "../../support/state-reads.ts";
import { Driver } from "./driver.ts";

/** Work that is done for each entry of the log must not read unrelated roles. */

/** Each role has two programs, of which one needs the other. The second role starts after the first. */
function cluster(roles: number): Driver {
  const driver = Driver.started(1);
  for (let at = 0; at < roles; at++) {
    driver.role(`r${at}`, { online: false });
    driver.program(`r${at}-server`, `r${at}`, {}, undefined, `[r${at}-program]`);
    driver.do({ verb: "group.online", group: `r${at}` });
  }
  driver.do({ verb: "group.set", group: "r1", startsAfter: ["r0"] });
  return driver;
}

test("a stop of the cluster reads as much for each role among many as among few", async () => {
  const readsPerRole = async (roles: number): Promise<number> => {
    const driver = cluster(roles);
    const reads = await readsOf(async () => driver.do({ verb: "cluster.stop" }));
    assert.deepEqual(core.describeCluster(driver.state).stop, { running: [] });
    return reads / roles;
  };
  const [few, many] = [await readsPerRole(10), await readsPerRole(60)];
  assert.ok(many < 1.1 * few, `${many} reads against ${few}`);
});

test("the resources on hold are found without reading other roles", async () => {
  const readsWith = (roles: number): Promise<number> => {
    const driver = cluster(roles);
    driver.do({ verb: "group.hold", group: "r0", isOnHold: true });
    driver.do({ verb: "resource.set", resource: "r2-server", properties: { OnHold: 1 } });
    return readsOf(async () => assert.equal(core.heldResourcesOn(driver.state, 1).length, 4));
  };
  assert.equal(await readsWith(20), await readsWith(5));
});
