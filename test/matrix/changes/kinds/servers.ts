import { writeFileSync } from "node:fs";
import { FILE_SERVER_PROGRAMS } from "../../../../scripts/testing/suites.ts";
import { PASSWORD } from "../../../files/smb.ts";
import { PROGRAMS } from "../../../postgresql/support/site.ts";
import { sh } from "../../../storage/rounds/commands.ts";
import { VOLUME } from "../../../volumes/rig.ts";
import { Broken, isAccepted } from "../administrator.ts";
import { HOME } from "../scene.ts";
import type { Kind, Role, Scene } from "../scene.ts";
import { growDisk, mountPointOf, withDisk } from "../storage.ts";

/** The rows of the templates. */

const CREATE_TABLE = "create table if not exists ledger (id bigint primary key)";
const INITIATOR = "iqn.2026-01.lab.muster:client";

const portSettings = (port: number): string => `Port=${port}`;
const portOption = ({ port }: Role): string => (port === undefined ? "" : portSettings(port));

async function succeeds({ site }: Scene, script: string): Promise<boolean> {
  return (await site.lab.client.run(["sh", "-c", script], { timeoutMs: 30_000 })).code === 0;
}

async function fillPostgresql(scene: Scene, role: Role): Promise<void> {
  const { DataDirectory, Port } = (await scene.resourceOf(role)).privateProperties;
  const data = String(DataDirectory);
  const script = `sed -i '1i host all all samenet trust' ${data}/pg_hba.conf; sync -f ${data}
    runuser -u postgres -- psql -h ${data} -p ${String(Port)} -c '${CREATE_TABLE}' -c 'select pg_reload_conf()'`;
  await sh(scene.host(await scene.ownerOf(role)), script);
}

export const postgresql: Kind = {
  name: "postgresql",
  covers: "postgresql",
  movable: "DataDirectory",
  types: ["Generic Application", "Physical Disk"],
  async create(scene, role) {
    const create = `role create ${await withDisk(scene, role)} --template postgresql ${portOption(role)}`;
    if (role.upgraded !== undefined) {
      // The data can be seen only on the mounted disk, so the role is created, and then fails to start.
      const { code, text } = await scene.admin.try(create);
      if (code === 0) throw new Broken("lost write", "the new role serves the data from before the upgrade");
      if (!text.includes("DataDirectory=")) throw new Broken("advice", `it does not name the new data: ${text}`);
      await scene.remove(role);
    }
    await scene.admin.run(`${create} ${role.upgraded ?? ""}`);
    if (!role.hasData) await fillPostgresql(scene, role);
    return { protocol: "postgresql", address: role.address, port: role.port };
  },
  fill: fillPostgresql,
  portSettings,
  badSetting: "Environment+=PGDATESTYLE=wrong",
  grow: growDisk,
};

/** As in the tutorial: it takes its disk from the pool by itself. */
export const postgresqlInPool: Kind = {
  ...postgresql,
  async create(scene, role) {
    await scene.admin.run(`role create ${role.name} --template postgresql --size 256M --address ${role.address}`);
    await fillPostgresql(scene, role);
    return { protocol: "postgresql", address: role.address };
  },
  sizedEntry: async (_, { name }) => ["roles", name],
};

async function fillMariadb(scene: Scene, role: Role): Promise<void> {
  const sql = `create database shop; use shop; ${CREATE_TABLE}; create user ledger; grant all on shop.* to ledger`;
  const script = `mariadb --no-defaults --socket=${mountPointOf(role)}/mariadb/mariadb.sock -e '${sql}'`;
  await sh(scene.host(await scene.ownerOf(role)), script);
}

export const mariadb: Kind = {
  name: "mariadb",
  covers: "mariadb",
  needs: ["mariadbd-safe", "mariadb-backup"],
  types: ["Generic Application"],
  async create(scene, role) {
    await scene.admin.run(`role create ${await withDisk(scene, role)} --template mariadb ${portOption(role)}`);
    if (!role.hasData) await fillMariadb(scene, role);
    return { protocol: "mariadb", address: role.address, port: role.port };
  },
  fill: fillMariadb,
  portSettings,
  grow: growDisk,
};

function psql({ address, port }: Role, user: string, sql: string): string {
  return `${PROGRAMS}/psql -Xw -h ${address} -p ${port} -U ${user} -c '${sql}' postgres`;
}

function fillReplicas({ site }: Scene, role: Role): Promise<string> {
  return sh(site.lab.client, psql(role, "postgres", CREATE_TABLE));
}

/** Where a deleted role had its primary. */
const leftBehind = new WeakMap<Role, { readonly node: string; readonly directory: string }>();

/** As docs/reference/property-changes.md has it. A new role must not take or overwrite the data unasked. */
async function adoptAgain(scene: Scene, role: Role, create: string): Promise<void> {
  const { node, directory } = leftBehind.get(role)!;
  if (await isAccepted(scene.admin.run(`${create} Directory=${directory}`)))
    throw new Broken("lost write", `a new database was created in ${directory}`);
  const aside = `${directory}.old${scene.serial()}`;
  for (const host of scene.runningHosts) await sh(host, `[ ! -d ${directory} ] || mv ${directory} ${aside}`);
  await scene.admin.run(`${create} --adopt ${aside}/data`, node);
}

export const replicas: Kind = {
  name: "replicas",
  covers: "replicas",
  movable: "Directory",
  types: ["PostgreSQL Server"],
  hasMembers: true,
  async create(scene, role) {
    const rules = "'AccessRules=local all all peer,host all postgres samenet trust'";
    const options = `--template postgresql --replicas 2 --address ${role.address} ${rules} ${portOption(role)}`;
    const create = `role create ${role.name} ${options} ${role.upgraded ?? ""}`;
    await (role.hasData ? adoptAgain(scene, role, create) : scene.admin.run(create));
    role.port = Number((await scene.resourceOf(role)).privateProperties["Port"]);
    await fillReplicas(scene, role);
    // A new role has Muster's certificate.
    return { protocol: "postgresql", address: role.address, port: role.port, authority: undefined };
  },
  fill: fillReplicas,
  async remove(scene, role) {
    const node = await scene.ownerOf(role);
    await scene.admin.run(`role stop ${role.name}`);
    const [, directory = ""] = /data stay in (\S+)/.exec(await scene.admin.run(`role delete ${role.name}`))!;
    leftBehind.set(role, { node, directory });
    return false;
  },
  portSettings,
  badSetting: "Settings+=huge_pages=on",
  async addEntry(scene, role) {
    const user = `shop${scene.serial()}`;
    await sh(scene.site.lab.client, psql(role, "postgres", `create user ${user}`));
    await scene.admin.run(`postgresql allow ${role.name} 'host all ${user} samenet trust'`);
    return () => succeeds(scene, psql(role, user, "select 1"));
  },
};

async function addShare(scene: Scene, role: Role, root: string): Promise<void> {
  const file = `${scene.site.shared}/share-password`;
  writeFileSync(file, PASSWORD);
  role.secrets = { "alice.password": PASSWORD };
  role.share ??= role.key;
  await scene.admin.run(`share user add alice --role ${role.name} --password-file ${file}`);
  await scene.admin.run(`share add ${role.share} --write everyone --role ${role.name} --path ${root}/${role.key}`);
}

export const fileServer: Kind = {
  name: "file-server",
  covers: "file-server",
  needs: FILE_SERVER_PROGRAMS,
  types: ["File Server"],
  async create(scene, role) {
    await scene.admin.run(`role create ${await withDisk(scene, role)} --template file-server`);
    await addShare(scene, role, mountPointOf(role));
    return { protocol: "smb", address: role.address, share: role.share };
  },
  async renameParts(scene, role) {
    const share = `docs${scene.serial()}`;
    await scene.admin.complete(`share rename ${role.share} ${share} --role ${role.name}`);
    role.share = share;
    role.client.redirect({ share });
  },
  async addEntry(scene, role) {
    const share = `more${scene.serial()}`;
    await scene.admin.run(`share add ${share} --write everyone --role ${role.name}`);
    return () => succeeds(scene, `smbclient //${role.address}/${share} -U 'alice%${PASSWORD}' -c ls`);
  },
  grow: growDisk,
};

export const scaleOutFileServer: Kind = {
  ...fileServer,
  name: "scale-out",
  covers: "scale-out-file-server",
  types: ["Scale-Out File Server"],
  hasNoAddress: true,
  hasMembers: true,
  async create(scene, role) {
    await scene.admin.run(`role create ${role.name} --template scale-out-file-server --volume ${VOLUME}`);
    await addShare(scene, role, `/ClusterStorage/${VOLUME}`);
    role.address = scene.host(HOME).addresses[0]!.ipv4;
    return { protocol: "smb", address: role.address, share: role.share };
  },
  grow: undefined,
  backedUpAs: () => `${VOLUME} volume`,
};

const iqnOf = ({ key }: Role): string => `iqn.2026-01.lab.muster:${key}`;

/** Where the client of a role goes. */
export function clientAddressOf(role: Role): string {
  return role.kind === iscsiTarget ? `${role.address}/${iqnOf(role)}` : role.address;
}

export const iscsiTarget: Kind = {
  name: "iscsi",
  covers: "iscsi-target",
  types: ["iSCSI Target Server", "Physical Disk"],
  async create(scene, role) {
    const { name, key } = role;
    await scene.admin.run(`role create ${await withDisk(scene, role)} --template iscsi-target ${portOption(role)}`);
    await scene.admin.run(
      `iscsi target add ${key} --role ${name} --iqn ${iqnOf(role)} --initiators ${INITIATOR} --no-chap`,
    );
    await scene.admin.run(`iscsi disk add ${key} --role ${name} --target ${key} --size 16M`);
    return { protocol: "iscsi", address: clientAddressOf(role), port: role.port };
  },
  portSettings,
  async addEntry(scene, role) {
    const lun = 1 + (scene.serial() % 200);
    await scene.admin.run(`iscsi disk add more${lun} --role ${role.name} --target ${role.key} --size 1M --lun ${lun}`);
    const target = `portal=${role.address}:${role.port ?? 3260},target=${iqnOf(role)},lun=${lun}`;
    return () =>
      succeeds(scene, `qemu-img info --image-opts driver=iscsi,transport=tcp,${target},initiator-name=${INITIATOR}`);
  },
  sizedEntry: async (scene, role) => ["disks", (await scene.resourceOf(role, "Physical Disk")).name],
  grow: growDisk,
};
