import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { Command } from "../../../src/model/inputs.ts";
import type { DrbdStatus } from "../../../src/model/storage/drbd.ts";
import * as fc from "../../support/fast-check.ts";
import { Driver } from "./driver.ts";

const [FIRST, SECOND] = ["node2:serial:a", "old:/dev/sdb"];

/** The stopped role `db` has a disk whose other copy is on a machine outside the cluster. */
function adopting() {
  const driver = Driver.started(3);
  driver.role("db", { online: false, preferred: ["node1"] });
  const copies = [FIRST, SECOND].map((copy, at) => ({ copy, address: `192.0.2.${at + 1}` }));
  driver.do({ verb: "disk.adopt", name: "data", drbd: "r0", copies, fileSystem: "ext4", uuid: "1234" });
  driver.do({ verb: "resource.move", resource: "data", group: "db" });
  return {
    driver,
    disk: () => core.replicatedDisks(driver.state)[0]!,
    role: () => core.describeGroup(driver.state, "db"),
    turnOf: (copy: string) => core.adoptionsOf(driver.state, (one) => one.copy === copy)[0],
    claim: (outside: string, copy = outside): Command => ({ verb: "disk.claim", resource: "data", outside, copy }),
    refusal: (command: Command): string => driver.command(command).outcome!.error?.message ?? "accepted",
  };
}

test("the role waits on the first copy until that is claimed, and the second is claimed after it", () => {
  const { driver, disk, role, turnOf, claim, refusal } = adopting();
  assert.deepEqual([turnOf(FIRST)!.turn, turnOf(FIRST)!.isAwaited, turnOf(SECOND)!.turn], ["first", false, "second"]);
  assert.match(refusal(claim(SECOND, "node3:serial:b")), /must take the disk over first/);
  driver.do({ verb: "group.online", group: "db" });
  assert.equal(turnOf(FIRST)!.isAwaited, true);
  assert.equal(role().ownerNode, "node2");
  assert.match(role().reason.text, /r0 must be Secondary on old/);

  driver.do(claim(FIRST));
  assert.deepEqual([role().state, role().ownerNode, turnOf(SECOND)!.turn], ["Online", "node2", "free"]);
  assert.match(core.describeHealth(driver.state, null).broken[0]!.text, /on old is outdated, and is adopted when/);
  assert.deepEqual(core.operationDuties(driver.state), []);

  for (let round = 0; round < 2; round++) driver.do(claim(SECOND, "node3:serial:b"));
  assert.deepEqual([disk().copies, disk().ledger.complete], [[FIRST, "node3:serial:b"], [FIRST]]);
  assert.equal(disk().outside, undefined);
  assert.match(refusal({ verb: "group.move", group: "db", node: "node3" }), /no complete copy/);
});

test("only --force takes a disk that was not handed over, and no copy is replaced before", () => {
  const { driver, turnOf, refusal } = adopting();
  const choice = { verb: "disk.choose", resource: "data", node: "node2" } as const;
  assert.match(refusal(choice), /old must be off, or both machines can write/);
  assert.notEqual(refusal({ verb: "disk.replace", resource: "data", node: "old", copy: "node3:b" }), "accepted");
  driver.do({ ...choice, force: true });
  assert.deepEqual([turnOf(FIRST)!.turn, turnOf(SECOND)!.turn], ["free", "second"]);
});

test("the copy of a machine that never joins can be replaced", () => {
  const { driver, disk, claim } = adopting();
  driver.do(claim(FIRST));
  driver.do({ verb: "disk.replace", resource: "data", node: "old", copy: "node3:b" });
  assert.deepEqual([disk().copies, disk().outside], [[FIRST, "node3:b"], undefined]);
});

test("a disk that is being detached starts no more, and is not adopted again", () => {
  const { driver, disk, turnOf, claim, refusal } = adopting();
  const release = { verb: "disk.release", resource: "data" } as const;
  driver.do(claim(FIRST));
  assert.match(refusal(release), /belongs to role 'db'/);
  driver.do({ verb: "resource.move", resource: "data", group: "Available Storage" });
  driver.do(release);
  assert.deepEqual([turnOf(FIRST), turnOf(SECOND)], [undefined, undefined]);
  const { id } = disk().disk;
  const take = { verb: "disk.ledger", id, node: "node2", lineage: 0, change: { kind: "take", generation: 9 } } as const;
  assert.match(refusal(take), /being detached/);
  assert.match(core.describeHealth(driver.state, null).broken[0]!.text, /Run muster disk detach data to finish/);
  driver.do({ verb: "resource.delete", resource: "data" });
  assert.equal(core.ledgerOf(driver.state, id).outside, undefined);
});

test("a node takes the disk only from a peer that cannot be promoted", async () => {
  const disks = fc.constantFrom("UpToDate", "Consistent", "Outdated", "Inconsistent", "Diskless", "DUnknown");
  const statuses = fc.record<DrbdStatus>({
    connection: fc.constantFrom("StandAlone", "WFConnection", "WFReportParams", "Connected", "SyncSource", "Behind"),
    role: fc.constantFrom("Secondary", "Primary"),
    peerRole: fc.constantFrom("Secondary", "Primary", "Unknown"),
    disk: disks,
    peerDisk: disks,
    isSuspended: fc.constant(false),
  });
  await fc.assert(
    fc.property(statuses, fc.constantFrom("first", "second"), fc.boolean(), (status, turn, isAwaited) => {
      const step = core.nextAdoptionStep({ turn, isAwaited }, status, false);
      if (step !== "claim" && step !== "outdatePeer") return;
      assert.deepEqual([turn, isAwaited, status.role, status.disk], ["first", true, "Secondary", "UpToDate"]);
      const expected = step === "claim" ? ["StandAlone", "Outdated"] : ["Connected", "UpToDate"];
      assert.deepEqual([status.connection, status.peerDisk], expected);
      if (step === "outdatePeer") assert.equal(status.peerRole, "Secondary");
    }),
    { numRuns: 3_000 },
  );
});
