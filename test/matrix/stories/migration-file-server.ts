import assert from "node:assert/strict";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import type { GroupView } from "../../../src/model/views.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { ask, sh, until } from "../../storage/rounds/commands.ts";
import { mount, PATH, SERVERS, startServer } from "./file-servers.ts";
import { formCluster, migrateOften, muster, report, VM } from "./migration-rounds.ts";

/**
 * A machine is on a file server that Muster does not manage, with the kernel's NFS or SMB client. It migrates live
 * while it writes, but not with an unfit mount option, and not to a copy of its files. The clients cache as much as
 * Muster allows.
 */

const MIGRATIONS = 5;
const DIRECTORY = `${PATH}/${VM}`;
const UNFIT = /mounted without 'hard'/;

const server = SERVERS[process.argv[2] as keyof typeof SERVERS];
if (server === undefined) {
  console.log("Usage: migration-file-server.ts nfs|smb");
  process.exit(2);
}

async function ownerOf(host: LabHost): Promise<string | null> {
  const role = (await ask<GroupView>(host, `/v1/groups/${VM}`))!;
  return role.state === "Online" ? role.ownerNode : null;
}

async function refuseOption(lab: Lab, first: LabHost, second: LabHost): Promise<void> {
  const create = ["vm", "create", VM, "--path", PATH, "--size", "64G", "--memory", "64M", "--uefi", "--tpm", "yes"];
  assert.match(await muster(first, ...create, "--no-start", "--json"), UNFIT);
  await muster(first, "role", "start", VM, "--on", first.name);
  const move = ["role", "move", VM, "--to", second.name];
  const preview = await muster(first, ...move, "--dry-run");
  assert.match(preview, /quick migration/);
  assert.match(preview, UNFIT);
  await assert.rejects(muster(first, ...move, "--migration", "live"), UNFIT);
  await muster(first, ...move);
  await muster(first, "role", "move", VM, "--to", first.name);
  report(`with '${server.options.unfit}' on ${second.name}, it moves by quick migration`);
  await mount(lab, server, second, server.options.fit);
  await muster(first, "node", "check");
  assert.match(await muster(first, ...move, "--dry-run"), /migrates live/);
}

/** The copy is on the same server and has the same options, so only the proof notices it. */
async function refuseCopy(lab: Lab, first: LabHost, second: LabHost): Promise<void> {
  const live = (): Promise<string> => muster(first, "role", "move", VM, "--to", second.name, "--migration", "live");
  await sh(lab.host("nas"), `cp -a /srv/nas/${VM} /srv/nas/copy`);
  for (const [name, hosts, refusal] of [
    ["", [second], /vm1 is another directory on the target/],
    ["/disk0.qcow2", [second], /the target has other files/],
    ["", [first, second], /disk0.qcow2 is no longer the file that the guest uses/],
  ] as const) {
    for (const host of hosts) await sh(host, `mount --bind ${PATH}/copy${name} ${DIRECTORY}${name}`);
    await assert.rejects(live(), refusal);
    assert.equal(await ownerOf(first), first.name);
    await untilNoToken(lab);
    for (const host of hosts) await sh(host, `umount --lazy ${DIRECTORY}${name}`);
    report(`a copy at ${DIRECTORY}${name} on ${hosts.map((host) => host.name).join(" and ")} is refused`);
  }
}

function untilNoToken(lab: Lab): Promise<unknown> {
  return until("no token is left", async () => (await sh(lab.host("nas"), "find /srv/nas -name '.muster-*'")) === "");
}

const kernel = { disks: [1024 ** 3], memoryMb: 2_048, needsGate: true };
const logs = ["/var/lib/muster/nodes/*/service.log"];
await withLab({ hosts: ["n1", "n2", "nas"], kernel, logs }, async (lab) => {
  const [first, second] = [lab.host("n1"), lab.host("n2")];
  await startServer(lab, server);
  await formCluster(lab);
  await mount(lab, server, first, server.options.fit);
  await mount(lab, server, second, server.options.unfit);
  await refuseOption(lab, first, second);
  await refuseCopy(lab, first, second);
  await migrateOften(lab, MIGRATIONS);
  await untilNoToken(lab);
});
