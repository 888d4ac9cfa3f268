import assert from "node:assert/strict";
import { test } from "node:test";
import { changesBackTo, describeBackup } from "../../../src/core/index.ts";
import { describeFileServers, describeIscsiTargets, keptDefaultsNotes } from "../../../src/core/index.ts";
import { findResource } from "../../../src/core/state/resolve.ts";
import type { MonitorOrder } from "../../../src/monitor/contract.ts";
import { openOrder } from "../../../src/service/admission/secret-values.ts";
import { openFileSite } from "./file-site.ts";
import type { FileSite } from "./file-site.ts";

/** New shares, file servers and targets are protected, and existing ones change only on request. */

const fileWith = (files: string, target: string): string => `version: 3
pools: {main: {devices: [n1:/dev/sdd, n2:/dev/sdd]}}
roles:
  files: {template: file-server, size: 32M, address: 192.0.2.61, ${files}}
  san: {template: iscsi-target, size: 32M, address: 192.0.2.62, iscsi-targets: {db: {${target}}}}
`;
const NFS = "protocol: nfs, write: [192.0.2.0/24]";
const PLAIN = fileWith(`shares: {builds: {${NFS}}}`, "");
const OPEN = fileWith(`properties: {ProtectSmb: 0}, shares: {builds: {${NFS}, privileged-port: false}}`, "chap: false");

function protectionsOf({ facade }: FileSite): boolean[] {
  const state = facade.state();
  return [
    findResource(state, "files server").privateProperties["ProtectSmb"] === 1,
    describeFileServers(state)[0]!.shares[0]!.privilegedPort,
    describeIscsiTargets(state)[0]!.chapUser !== null,
  ];
}

test("a file gets each protection, and shows the generated secret once", async () => {
  const site = await openFileSite();
  const [, secret] = /CHAP secret is ([\w-]{16}),/.exec(await site.apply(PLAIN))!;
  assert.deepEqual(protectionsOf(site), [true, true, true]);
  assert.deepEqual(keptDefaultsNotes(site.facade.state()), []);
  const shown = [await site.exported(), await site.run("iscsi target list --json"), await site.run("history list")];
  assert.ok(!shown.join().includes(secret!));
});

test("objects without them stay so through a file and an export, until the listed commands are run", async () => {
  const first = await openFileSite();
  await first.apply(OPEN);
  await first.apply(PLAIN);
  assert.deepEqual(protectionsOf(first), [false, false, false]);
  const exported = await first.exported();
  const site = await openFileSite();
  await site.apply(exported);
  assert.deepEqual(protectionsOf(site), [false, false, false]);
  for (const [, command] of (await site.run("cluster upgrade --dry-run")).matchAll(/Next: muster (.*)/g))
    await site.run(command!);
  assert.deepEqual(protectionsOf(site), [true, true, true]);
});

test("a file server is protected however it is created, unless its source has it unprotected", async () => {
  const first = await openFileSite();
  const names = ["plain", "open"];
  const protections = ({ facade }: FileSite) =>
    names.map((name) => findResource(facade.state(), name).privateProperties["ProtectSmb"] ?? 0);
  for (const name of names) {
    await first.facade.command({ verb: "group.create", name });
    const choice = name === "open" ? " ProtectSmb=0" : "";
    const values = `ServerName=${name} StateDirectory=/srv/${name}/.file-server${choice}`;
    await first.run(`resource create ${name} --role ${name} --type 'File Server' ${values}`);
  }
  assert.deepEqual(protections(first), [1, 0]);
  const exported = await first.exported();
  const backup = describeBackup(first.facade.state());

  const applied = await openFileSite();
  await applied.apply(exported.replace(/^ *ProtectSmb: 1\n/m, ""));
  assert.deepEqual(protections(applied), [1, 0]);
  const restored = await openFileSite();
  for (const command of changesBackTo(restored.facade.state(), backup, { deletes: false }).commands)
    await restored.facade.command(command);
  assert.deepEqual(protections(restored), [1, 0]);
});

test("a share admits no one who was not named, also after a line is deleted", async () => {
  const site = await openFileSite();
  await site.apply(fileWith("shares: {docs: {read: [everyone]}, all: {write: [everyone]}}", ""));
  await assert.rejects(site.run("share add more"), /needs users in --write or --read.*--write everyone/);
  assert.match(await site.refused(fileWith("shares: {docs: {}}", "")), /needs users/);
  assert.match(await site.refused(fileWith("shares: {more: {}}", "")), /needs users/);
  assert.deepEqual(await site.steps(fileWith("shares: {all: {}}", "")), [], "as release 0.6.0 exported it");
});

test("a guest starts with the secret of its target, which cannot change under it", async () => {
  const site = await openFileSite();
  await site.apply(`${PLAIN}vms: {a: {image: /srv/a.qcow2, memory: 64M, online: false}}`);
  const printed = await site.run("iscsi target add guests");
  const [, secret] = /node\.session\.auth\.password -v (\S+)/.exec(printed)!;
  await site.run("iscsi disk add quorum --target guests --size 8M", "vm set a --add-shared-disk quorum");
  const loginsOf = (): unknown => {
    const state = site.facade.state();
    const resource = state
      .resourceIdsOf(state.groupIdNamed("a")!)
      .map((id) => state.tables.resources.get(id)!)
      .find(({ type }) => type === "Virtual Machine");
    const order = openOrder(state, site.facade.secrets, { kind: "online", resource } as MonitorOrder);
    return order.kind === "online" && order.chapLogins;
  };
  assert.deepEqual(loginsOf(), [{ disk: "shared0", user: "guests", secret }]);
  await site.run("vm start a");
  await assert.rejects(site.run("iscsi target set guests --chap"), /'a' runs with a disk/);
  await site.run("iscsi target set guests --no-chap");
  assert.equal(loginsOf(), undefined);
});

test("a target without CHAP must be asked for", async () => {
  const site = await openFileSite();
  await site.apply(PLAIN);
  await assert.rejects(site.facade.command({ verb: "iscsi.target-add", group: "san", target: "raw" }), /chapUser/);
  await assert.rejects(site.run("iscsi target add x --no-chap --chap-user a"), /cannot be turned off/);
  assert.match(await site.run("iscsi target add x --no-chap --initiators iqn.2026-01.org:a"), /without CHAP/);
});
