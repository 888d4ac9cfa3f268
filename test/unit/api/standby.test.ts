import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { notNow } from "../../../src/model/errors.ts";
import { Sites } from "./standby-sites.ts";
import type { Site } from "./standby-sites.ts";

/** Changes of sites that are disturbed. */

const cut = (): Promise<never> => Promise.reject(notNow("The link is down.", "Repair it."));

test("one site serves after a switchover whose link breaks at any call or answer", async () => {
  for (const lostKind of ["check", "backUp", "yield", "handOver", "none"])
    for (const arrives of lostKind === "none" ? [true] : [false, true]) {
      const sites = await Sites.ready("web");
      const { first, second } = sites;
      const where = `${lostKind}, which ${arrives ? "arrives" : "is lost"}`;
      first.files.set("web", "new");
      let isCut = false;
      const outcome = sites.switchOver();
      const carry = sites.carry;
      sites.carry = async (call, deliver) => {
        assert.ok(!(first.runs("web") && second.runs("web")), where);
        if (isCut) return cut();
        if (call.kind !== lostKind) return carry(call, deliver);
        isCut = true;
        return arrives ? deliver().then(cut) : cut();
      };
      const { isOk, text } = await outcome;
      assert.equal(isOk, lostKind === "none", text);
      const { attempt } = core.pairingOf(first.state)!;
      if (attempt !== undefined)
        await first.facade.command({ verb: "standby.turn", turn: { kind: "resume", attempt } });
      sites.carry = (_call, deliver) => deliver();
      await second.greet();
      const hasMoved = lostKind === "none" || (lostKind === "handOver" && arrives);
      assert.deepEqual([first.runs("web"), second.runs("web")], [!hasMoved, hasMoved], where);
      assert.equal((hasMoved ? second : first).files.get("web"), "new", where);
    }
});

test("a switchover loses no writes if its last backups are cancelled", async () => {
  const sites = await Sites.ready("web");
  const { first, second } = sites;
  let isCancelled = false;
  await sites.switchOver(async (call, deliver) => {
    if (call.kind !== "yield" || isCancelled) return deliver();
    isCancelled = true;
    first.files.set("web", "written just before the stop");
    const answer = await deliver();
    await first.facade.command({ verb: "backup.cancel" }).catch(() => undefined);
    return answer;
  });
  assert.equal((second.runs("web") ? second : first).files.get("web"), "written just before the stop");
});

test("a setting that is changed after the last backups of a switchover is refused, or comes along", async () => {
  const sites = await Sites.ready("web");
  const { first, second } = sites;
  const change = { verb: "resource.set", resource: "web-program", privateProperties: { CommandLine: "/new" } } as const;
  let isAccepted = false;
  await sites.switchOver(async (call, deliver) => {
    if (call.kind === "handOver") isAccepted = await first.facade.command(change).then(Boolean, () => false);
    return deliver();
  });
  const { state } = second.runs("web") ? second : first;
  const { privateProperties } = state.tables.resources.get(state.resourceIdNamed("web-program")!)!;
  assert.equal(privateProperties["CommandLine"], isAccepted ? "/new" : "/bin/true");
});

test("a switchover does not hand a role over to a standby that has it on hold", async () => {
  const sites = await Sites.ready("web");
  const { first, second } = sites;
  await second.facade.command({ verb: "group.set", group: "web", properties: { OnHold: 1 } });
  await sites.switchOver();
  assert.ok(first.runs("web") || second.runs("web"));
});

/** The standby is promoted while it restores the second of two new roles. */
async function promoteDuringFirstRestores() {
  const { first, second } = await Sites.paired("shop", "web");
  await first.backUp();
  const begun = new Set<string>();
  let outcome: { isOk: boolean; text: string } | undefined;
  second.beforeStep = async (_step, role) => {
    if (role === "" || begun.add(role).size < 2 || outcome !== undefined) return;
    await second.noteCopies();
    outcome = await second.request("POST", "/standby-promotions?timeoutMs=1000", { force: true });
  };
  await second.request("POST", "/standby-refreshes");
  await second.post("/standby-refreshes");
  return { second, outcome: outcome!, restored: [...begun][0]! };
}

test("a promotion during a refresh starts the roles that are restored already", async () => {
  const { second, restored } = await promoteDuringFirstRestores();
  assert.ok(second.runs(restored));
});

test("a promotion fails if a role has no data", async () => {
  const { outcome } = await promoteDuringFirstRestores();
  assert.equal(outcome.isOk, false, outcome.text);
});

async function addSecondDisk({ facade }: Site, MountPoint: string): Promise<void> {
  const resource = "more-disk";
  await facade.command({ verb: "disk.add", name: resource, id: "more", driver: "scsi" });
  await facade.command({ verb: "resource.move", resource, group: "web" });
  await facade.command({ verb: "resource.set", resource, privateProperties: { MountPoint } });
  await facade.command({ verb: "resource.online", resource });
}

test("a switchover is refused for a role whose second disk is not mounted, and so is in no backup", async () => {
  const sites = await Sites.paired("web");
  await addSecondDisk(sites.first, "");
  await sites.second.addDisk("more");
  await sites.follow();
  const { isOk, text } = await sites.switchOver();
  assert.deepEqual([isOk, sites.first.runs("web")], [false, true], text);
});

test("a standby keeps its copy of a role that has got a disk for which it has no place", async () => {
  const sites = await Sites.ready("web");
  const { first, second } = sites;
  await addSecondDisk(first, "/srv/more");
  await first.facade.command({ verb: "standby.backup" });
  await sites.follow();
  assert.notDeepEqual(second.view.problems, []);
  await second.request("POST", "/standby-promotions?timeoutMs=1000", { force: true });
  assert.ok(second.runs("web"));
});

test("unpairing a first site that has missed the promotion leaves one site that serves", async () => {
  const { first, second } = await Sites.ready("web");
  await second.post("/standby-promotions", { force: true });
  await first.request("DELETE", "/standby-pairings");
  assert.deepEqual([first.runs("web"), second.runs("web")], [false, true]);
});

test("a role that is stopped before its last writes are backed up becomes too old at the standby", async () => {
  const sites = await Sites.ready("web");
  const { first, second } = sites;
  first.files.set("web", "new");
  await first.facade.command({ verb: "group.offline", group: "web" });
  await first.facade.command({ verb: "standby.backup" });
  await sites.follow();
  const isReported = [first, second].every(({ state }) => {
    const [web] = core.describeStandby(state, Date.now() + 24 * 3_600_000).roles;
    return web!.isTooOld || web!.lacks.length > 0;
  });
  assert.ok(second.files.get("web") === "new" || isReported);
});

test("the active site does not call a new role ready before the standby has it", async () => {
  const sites = await Sites.ready("web");
  const { first } = sites;
  const ageOfNew = () => first.view.roles.find(({ role }) => role === "new")!.ageMs;
  await first.facade.command({ verb: "group.create", name: "new" });
  assert.equal(ageOfNew(), null);
  await first.facade.command({ verb: "standby.backup" });
  await sites.follow();
  assert.notEqual(ageOfNew(), null);
});

test("a standby refuses keys, which the next refresh would remove", async () => {
  const { second } = await Sites.ready("web");
  const batch = { verb: "database.batch", operations: [{ op: "set", key: "a", value: "1" }] } as never;
  assert.throws(() => core.refuseAtRest(second.state, batch), /does not serve/);
});

test("a role whose backup has no files, like a volume of guests, stays ready and can change sites", async () => {
  const sites = await Sites.ready("web");
  sites.first.files.delete("web");
  const { isOk, text } = await sites.switchOver();
  assert.ok(isOk, text);
});

test("a standby deletes a role only by force, because the next refresh would bring it back", async () => {
  const { second } = await Sites.ready("web");
  assert.throws(() => core.refuseAtRest(second.state, { verb: "group.delete", group: "web" }), /does not serve/);
  core.refuseAtRest(second.state, { verb: "group.delete", group: "web", force: true });
});

test("the dry run of a pairing names the disks that a site without a pool lacks", async () => {
  const { sites, pairing } = await Sites.invited("web", "mail", "wiki");
  await sites.first.addDisk("unused");
  await sites.second.addDisk("mail");
  const { warnings } = JSON.parse(await sites.second.post("/standby-pairings?dryRun=true", pairing));
  assert.match(warnings.join("\n"), /these names: web-disk, wiki-disk\./);
  assert.equal(core.pairingOf(sites.second.state), undefined);
});

test("during its first refresh, a standby already lists the roles that it has not reached", async () => {
  const sites = await Sites.paired("mail", "web");
  const { second } = sites;
  const listed = new Set<string>();
  second.beforeStep = async () => {
    await second.noteCopies();
    listed.add(second.view.roles.map(({ role }) => role).join());
  };
  await sites.follow();
  assert.deepEqual([...listed], ["mail,web"]);
});

test("a standby gives a node an image again, until the node has it", async () => {
  const sites = await Sites.paired("web");
  const { first, second } = sites;
  first.images.push({ kind: "image", resource: "localhost/own:1", name: "image", sizeBytes: 1 });
  second.facade.jobs["backup.install"] = () => Promise.reject(new Error("it has no Podman"));
  await sites.follow();
  const given: string[] = [];
  second.facade.jobs["backup.install"] = (node) => (given.push(node), null);
  await second.refresh();
  await second.refresh();
  assert.deepEqual(given, core.nodeNames(second.state));
});

test("a node of the standby that is down gets an image at its return, and the others get it once", async () => {
  const sites = await Sites.paired("web");
  const { first, second } = sites;
  first.images.push({ kind: "image", resource: "localhost/own:1", name: "image", sizeBytes: 1 });
  const given: string[] = [];
  second.facade.jobs["backup.install"] = (node) => (given.push(node), null);
  second.facade.changeView([1, 1]);
  await sites.follow();
  await second.refresh();
  assert.deepEqual(given.splice(0), ["n1", "n2"]);
  second.facade.changeView([1, 1, 2]);
  await second.refresh();
  assert.ok(given.includes("n3"));
});

test("a standby never lists a renamed role under both names", async () => {
  const sites = await Sites.ready("web");
  const { first, second } = sites;
  await first.facade.command({ verb: "group.set", group: "web", name: "shop" });
  await first.facade.command({ verb: "standby.backup" });
  first.images.push({ kind: "image", resource: "localhost/own:1", name: "image", sizeBytes: 1 });
  const listed = new Set<string>();
  second.facade.jobs["backup.install"] = async () => {
    await second.noteCopies();
    listed.add(second.view.roles.map(({ role }) => role).join());
    return null;
  };
  await sites.follow();
  assert.deepEqual([...listed], ["web"]);
});
