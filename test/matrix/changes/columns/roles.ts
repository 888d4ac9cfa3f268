import { isDeepStrictEqual } from "node:util";
import type { BackupList } from "../../../../src/model/backups/views.ts";
import type { ResourceView } from "../../../../src/model/views.ts";
import type { GroupView } from "../../../../src/model/views.ts";
import { sh } from "../../../storage/rounds/commands.ts";
import { Broken, isAccepted } from "../administrator.ts";
import { checkData, untilHealthy, untilNone, untilServed } from "../checks.ts";
import { applyEdited } from "../file.ts";
import { clientAddressOf } from "../kinds/servers.ts";
import { BY_COMMAND, BY_FILE } from "../methods.ts";
import type { Method } from "../methods.ts";
import type { Change, Role, Scene } from "../scene.ts";
import { noteDisk } from "../storage.ts";

/** The columns that change one role. None restarts it by itself: it does what the output names as the next step. */

const ENTRY_LIMIT_MS = 30_000;

export const backupNameOf = (role: Role): string => role.kind.backedUpAs?.(role) ?? role.name;

/** The role, and those that have their data on the same volume. */
export function onSameStorage(scene: Scene, role: Role): Role[] {
  return scene.roles.filter((other) => backupNameOf(other) === backupNameOf(role));
}

export async function backupsOf({ admin }: Scene, name: string): Promise<string[]> {
  return (JSON.parse(await admin.run(`backup list '${name}' --json`)) as BackupList).backups.map(({ id }) => id);
}

const rename = (method: Method): Change => ({
  name: `${method.prefix}rename`,
  group: "names",
  restarts: "none",
  async run(scene, role) {
    const { admin } = scene;
    await admin.run(`backup run --roles '${backupNameOf(role)}'`);
    const backups = await backupsOf(scene, backupNameOf(role));
    const name = `renamed${scene.serial()}`;
    await method.rename(scene, role, name);
    role.formerName = role.name;
    role.name = name;
    if (backups.length === 0 || !isDeepStrictEqual(await backupsOf(scene, backupNameOf(role)), backups))
      throw new Broken("effect", `the backups ${backups.join(" ")} have not followed the rename`);
    for (const [log, earlier] of Object.entries({ events: /online/i, audit: /create/i }))
      if (!earlier.test(await admin.run(`${log} --role ${name} -n 1000`)))
        throw new Broken("effect", `${log} --role lacks the time before the rename`);
    const disk = await scene.resourceOf(role, "Physical Disk").catch(() => null);
    if (disk !== null) noteDisk(role, disk.name);
  },
});

/** It follows `second`, which has to cope with the names that the resources have after a rename of their role. */
const renameParts: Change = {
  name: "rename-parts",
  group: "names",
  restarts: "none",
  async run(scene, role) {
    await role.kind.renameParts?.(scene, role);
    for (const { name, type, group } of await scene.ask<ResourceView[]>("/resources")) {
      if (group !== role.name) continue;
      const newName = `part${scene.serial()}`;
      await scene.admin.complete(`resource rename '${name}' ${newName}`);
      if (type === "Physical Disk") noteDisk(role, newName);
    }
  },
};

const address = (method: Method): Change => ({
  name: `${method.prefix}address`,
  group: "settings",
  restarts: "role",
  appliesTo: (kind) => kind.hasNoAddress !== true,
  async run(scene, role) {
    const { name } = await scene.resourceOf(role, "IP Address");
    const address = scene.freeAddress();
    await method.set(scene, role, name, `Address=${address}`);
    role.address = address;
    role.client.redirect({ address: clientAddressOf(role) });
  },
});

const port = (method: Method): Change => ({
  name: `${method.prefix}port`,
  group: "settings",
  restarts: "role",
  appliesTo: (kind) => kind.portSettings !== undefined,
  async run(scene, role) {
    const { name } = await scene.resourceOf(role);
    const port = scene.freePort();
    await method.set(scene, role, name, role.kind.portSettings!(port));
    role.port = port;
    role.client.redirect({ port });
  },
});

/** The restart must fail, and its advice alone must bring the service back. */
const badSetting: Change = {
  name: "bad-setting",
  group: "settings",
  restarts: "role",
  appliesTo: (kind) => kind.badSetting !== undefined,
  async run(scene, role) {
    const { name, privateProperties } = await scene.resourceOf(role);
    await scene.admin.run(`resource set '${name}' ${role.kind.badSetting}`);
    const output = await scene.admin.try(`role restart ${role.name}`);
    if (output.code === 0) throw new Broken("effect", `the restart has succeeded: ${output.text}`);
    if (role.kind.hasMembers && scene.down === null) await untilServed([role]);
    await scene.admin.follow({ ...output, text: /To bring the former.*/.exec(output.text)?.[0] ?? "" });
    if (!isDeepStrictEqual((await scene.resourceOf(role)).privateProperties, privateProperties))
      throw new Broken("advice", `the former settings have not come back: ${output.text}`);
  },
};

/** It takes the name that the first has given up, and must inherit nothing by that. */
const second: Change = {
  name: "second",
  group: "names",
  restarts: "none",
  async run(scene, role) {
    const { kind, formerName } = role;
    role.formerName = undefined;
    const adding = scene.add(kind, formerName);
    // It would need the same port at the addresses of the nodes.
    if (kind.hasMembers && kind.hasNoAddress && !(await isAccepted(adding))) return;
    const other = await adding;
    await untilHealthy(scene);
    const node = await scene.ownerOf(role);
    if ((await scene.ownerOf(other)) !== node) await scene.admin.run(`role move ${other.name} --to ${node}`);
    await untilServed(scene.roles);
    await checkData(scene.roles);
    if (kind.backedUpAs === undefined && (await backupsOf(scene, other.name)).length > 0)
      throw new Broken("effect", `the new role '${other.name}' has the backups of '${role.name}'`);
    await scene.remove(other);
    other.client.stop();
    scene.roles.splice(scene.roles.indexOf(other), 1);
  },
};

export const recreate: Change = {
  name: "recreate",
  group: "data",
  restarts: "role",
  async run(scene, role) {
    await scene.remove(role);
    role.client.redirect(await role.kind.create(scene, role));
    role.hasData = true;
  },
};

/** An older copy of the configuration takes back a changed value, and keeps what was added to a list since. */
function reapplied(name: string, save: string, load: string): Change {
  return {
    name,
    group: "data",
    restarts: "none",
    async run(scene, role) {
      const file = `/run/configuration${scene.serial()}`;
      await scene.admin.run(`${save} ${file}`);
      const isUsable = await role.kind.addEntry?.(scene, role);
      const checkEntry = (): Promise<void> =>
        untilNone("effect", ENTRY_LIMIT_MS, async () =>
          (await isUsable?.()) === false ? "the entry is not usable" : null,
        );
      await checkEntry();
      const before = await scene.resourceOf(role);
      await scene.admin.run(`resource set '${before.name}' Description=changed`);
      await scene.admin.complete(`${load} ${file}`);
      const after = await scene.resourceOf(role);
      const expected = { ...before.properties, ...before.privateProperties };
      for (const [property, value] of Object.entries({ ...after.properties, ...after.privateProperties }))
        if (!isDeepStrictEqual(value, expected[property]))
          throw new Broken("effect", `${property} is '${String(value)}', and was '${String(expected[property])}'`);
      await checkEntry();
    },
  };
}

const restore: Change = {
  name: "restore",
  group: "data",
  restarts: "storage",
  async run(scene, role) {
    const name = backupNameOf(role);
    const fromMs = Date.now();
    await scene.admin.run(`backup run --roles '${name}'`);
    await untilServed([role]);
    const later = role.client.writes.at(-1)!.number;
    const preview = await scene.admin.run(`backup restore '${name}' --in-place --dry-run`);
    await scene.admin.run(`backup restore '${name}' --in-place`);
    const toMs = Date.now();
    await untilServed([role]);
    if (!(await role.client.lostWrites()).includes(later))
      throw new Broken("effect", `'${role.name}' still has what was written after the backup`);
    if (/replace/i.test(preview)) for (const { client } of onSameStorage(scene, role)) client.giveUp({ fromMs, toMs });
  },
};

/** A change that is sent during a restore waits for it, and both take effect. */
const overlap: Change = {
  ...restore,
  name: "overlap",
  async run(scene, role) {
    const name = backupNameOf(role);
    const show = async (): Promise<GroupView> => JSON.parse(await scene.admin.run(`role show '${name}' --json`));
    const description = `changed ${scene.serial()}`;
    const restoring = restore.run(scene, role);
    let isOver = false;
    const change = async (): Promise<void> => {
      while ((await show()).lock === undefined) if (isOver) throw new Broken("effect", "the restore took no lock");
      await scene.admin.run(`role set '${name}' 'Description=${description}'`);
      const { lock, properties } = await show();
      if (lock !== undefined) throw new Broken("effect", `the change has not waited for ${lock.holder}`);
      if (properties["Description"] !== description) throw new Broken("effect", "the change that waited is lost");
    };
    await Promise.all([restoring.finally(() => (isOver = true)), change()]);
  },
};

/** A host outside the cluster has the address of the stopped role. The takeover has the role's lock while it waits. */
const takeOver: Change = {
  name: "take-over",
  group: "data",
  restarts: "role",
  appliesTo: (kind) => kind.hasNoAddress !== true && kind.hasMembers !== true,
  async run(scene, role) {
    const ip = (verb: string) => sh(scene.site.lab.client, `ip address ${verb} ${role.address}/24 dev eth0`);
    const show = async (): Promise<GroupView> => JSON.parse(await scene.admin.run(`role show '${role.name}' --json`));
    await scene.admin.run(`role stop '${role.name}'`);
    await ip("add");
    const release = async (): Promise<void> => {
      await untilNone("effect", ENTRY_LIMIT_MS, async () => ((await show()).lock ? null : "the takeover took no lock"));
      if ((await show()).wantedState !== "Offline") throw new Broken("effect", "it has not waited for the address");
    };
    await Promise.all([scene.admin.run(`role take-over '${role.name}'`), release().finally(() => ip("delete"))]);
  },
};

const grow: Change = {
  name: "grow",
  group: "data",
  restarts: "none",
  appliesTo: (kind) => kind.grow !== undefined,
  run: (scene, role) => role.kind.grow!(scene, role),
};

const growByFile: Change = {
  ...grow,
  name: "file-grow",
  appliesTo: (kind) => kind.sizedEntry !== undefined,
  async run(scene, role) {
    const [section, name] = await role.kind.sizedEntry!(scene, role);
    await role.kind.grow!(scene, role, (size) => applyEdited(scene, (file) => (file[section][name]!["size"] = size)));
  },
};

export const ROLE_CHANGES: readonly Change[] = [
  ...[BY_FILE, BY_COMMAND].flatMap((method) => [rename(method), address(method), port(method)]),
  badSetting,
  second,
  renameParts,
  reapplied("export-apply", "cluster export", "cluster apply --restart"),
  reapplied("restore-configuration", "cluster backup", "cluster restore"),
  restore,
  overlap,
  takeOver,
  grow,
  growByFile,
  recreate,
];
