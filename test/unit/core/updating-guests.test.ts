import assert from "node:assert/strict";
import { test } from "node:test";
import { reportText } from "../../../src/cli/update-text.ts";
import * as core from "../../../src/core/index.ts";
import { EventCatalogue } from "../../../src/model/events.ts";
import { Driver } from "./driver.ts";
import { Updating } from "./updating.ts";

/** Monitors that also carry out migrations. */
class Hosts extends Driver {
  override settle(): void {
    for (let order = this.orders.shift(); order !== undefined; order = this.orders.shift()) {
      const { node, resource, generation } = order;
      const about = { from: this.member(node), resource: resource.id, generation, reason: "", processId: null };
      this.step({ kind: "report", ...about, ...core.expectedAnswer(order) });
    }
  }
}

/** Only node1 has an update, and two guests. That of `fixed` shares its role with a program, and cannot be saved. */
function withGuests(): Updating {
  const driver = new Hosts(3, true);
  driver.view();
  const cluster = new Updating(3, driver);
  for (const node of [2, 3]) cluster.pending.delete(node);
  for (const [at, name] of ["fixed", "mobile"].entries()) {
    const [Uuid, Disks] = [`00000000-0000-0000-0000-00000000000${at}`, [`disk0 source=rbd:vms/${name} slot=8`]];
    const privateProperties = { Uuid, MachineType: "pc-q35-7.2", Disks };
    driver.do({ verb: "group.create", name });
    driver.do({ verb: "resource.create", name: `${name}-vm`, group: name, type: "Virtual Machine", privateProperties });
    if (name === "fixed") driver.program("helper", name);
    driver.do({ verb: "group.online", group: name, node: "node1" });
  }
  return cluster;
}

const ownerOf = ({ driver }: Updating, role: string): string | null => core.describeGroup(driver.state, role).ownerNode;
const stopsOf = ({ driver }: Updating): (string | null)[] =>
  core
    .events(driver.state)
    .filter(({ code, resource }) => code === EventCatalogue.ResourceOffline.code && resource?.endsWith("-vm"))
    .map(({ group }) => group);

test("a scan shows how each guest moves, and a run does not restart one without consent", () => {
  const cluster = withGuests();
  const preview = reportText(cluster.start({}, "update.scan").finish());
  assert.match(preview, /It cannot go down now: role 'fixed' cannot leave node1: its guest would have to be shut down/);
  assert.match(preview, /Guest fixed: It is shut down and started, because .* It does not move back\./);
  assert.match(preview, /Guest mobile: It migrates live/);
  assert.equal(cluster.start().finish().status, "failed");
  assert.match(cluster.node(1).note, /AllowDowntime=/);
  assert.deepEqual([stopsOf(cluster), ownerOf(cluster, "fixed"), ownerOf(cluster, "mobile")], [[], "node1", "node1"]);
});

test("with AllowDowntime, a guest is restarted once, before the installation, where the scan has shown it", () => {
  const cluster = withGuests();
  cluster.start({ AllowDowntime: 1 }, "update.scan").finish();
  const { node: planned } = cluster.node(1).places.find(({ role }) => role === "fixed")!;
  cluster.start({ AllowDowntime: 1 }).untilPhase(1, "Installing");
  assert.equal(ownerOf(cluster, "fixed"), planned);
  const run = cluster.finish();
  assert.equal(run.status, "succeeded");
  assert.match(reportText(run), /Guest fixed: It is shut down and started/);
  assert.deepEqual(
    [stopsOf(cluster), ownerOf(cluster, "fixed"), ownerOf(cluster, "mobile")],
    [["fixed"], planned, "node1"],
  );
});
