import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { volumePath } from "../../../../src/model/storage/volumes.ts";
import { writeUnit } from "../../../lab/support/units.ts";
import { sh } from "../../../storage/rounds/commands.ts";
import { VOLUME } from "../../../volumes/rig.ts";
import type { Endpoint } from "../../client.ts";
import { composeFile, IMAGE } from "../../deployments/container.ts";
import { PROGRAM } from "../../ledger.ts";
import { HOME } from "../scene.ts";
import type { Kind, Role, Scene } from "../scene.ts";
import { checkGrowth, growDisk, mountPointOf, withDisk } from "../storage.ts";

/** The rows whose workload is programs/ledger.py. */

/** Its heartbeats are not judged here. */
export function ledgerLine(address: string, file: string, heartbeats = "/run"): string {
  return `/usr/bin/python3 ${PROGRAM} ${address} ${file} ${heartbeats}`;
}

/** A service, a script and an agent listen at all addresses, so each needs a port of its own. */
function onOwnPort(scene: Scene, role: Role, directory = mountPointOf(role)): string {
  role.port ??= scene.freePort();
  return ledgerLine("0.0.0.0", `${directory}/numbers`);
}

async function create(scene: Scene, role: Role, options: string): Promise<Endpoint> {
  await scene.admin.run(`role create ${await withDisk(scene, role)} ${options}`);
  return { protocol: "ledger", address: role.address, port: role.port };
}

export const program: Kind = {
  name: "program",
  covers: "program",
  types: ["Generic Application", "Physical Disk"],
  create: (scene, role) =>
    create(
      scene,
      role,
      `--port ${role.port ?? 8080} DataDirectory=${mountPointOf(role)} -- ${ledgerLine("%ADDRESS%", "%DATA%/numbers")}`,
    ),
  portSettings: (port) => `Port=${port}`,
  badSetting: "Environment+=PYTHONHOME=/nowhere",
  grow: growDisk,
};

export const container: Kind = {
  ...program,
  name: "container",
  covers: "image",
  movable: "DataDirectory",
  types: ["Container"],
  create: (scene, role) =>
    create(
      scene,
      role,
      `--image ${IMAGE} --port ${role.port ?? 8080} -- ${ledgerLine("%ADDRESS%", "/data/numbers", "/")}`,
    ),
};

/** The container `ledger` has the data, and only `proxy` has a published port. */
export const compose: Kind = {
  ...program,
  name: "compose",
  covers: "compose",
  types: ["Container", "Container Network"],
  async create(scene, role) {
    const text = composeFile(ledgerLine("0.0.0.0", "/data/numbers", "/"), "numbers:/data", role.port ?? 8080);
    await sh(scene.host(HOME), "cat > /run/compose.yaml", { input: `${text}volumes: { numbers: {} }\n` });
    return create(scene, role, "--compose /run/compose.yaml");
  },
  portSettings: undefined,
};

async function installService(scene: Scene, role: Role, host: string): Promise<void> {
  writeUnit(scene.host(host), `${role.key}.service`, `ExecStart=${onOwnPort(scene, role, `/var/lib/${role.key}`)}`);
  await sh(scene.host(host), `mkdir -p /var/lib/${role.key}; systemctl daemon-reload`);
}

export const service: Kind = {
  name: "service",
  covers: "unit",
  movable: "DataDirectory",
  types: ["Generic Service"],
  async create(scene, role) {
    for (const { name } of scene.runningHosts) await installService(scene, role, name);
    const data = `DataDirectory=${mountPointOf(role)}/data ServiceDirectories=/var/lib/${role.key}`;
    return create(scene, role, `--unit ${role.key} ${data} --port ${role.port} Environment=PORT=${role.port}`);
  },
  afterBoot: installService,
  portSettings: (port) => `Port=${port} Environment=PORT=${port}`,
  badSetting: program.badSetting,
  grow: growDisk,
};

export const script: Kind = {
  name: "script",
  covers: "script",
  types: ["Generic Script"],
  create(scene, role) {
    const file = join(scene.site.shared, "scripts", role.key);
    const text = `#!/bin/sh
      answers() { ss -Hltn "sport = :$PORT" | grep -q .; }
      case $1 in
      online) ${onOwnPort(scene, role)} &
        until answers; do kill -0 $! || exit 1; sleep 0.1; done ;;
      looksalive | isalive) answers ;;
      esac`;
    mkdirSync(join(file, ".."), { recursive: true });
    writeFileSync(file, text, { mode: 0o755 });
    return create(scene, role, `--script ${file} Environment=PORT=${role.port}`);
  },
  portSettings: (port) => `Environment=PORT=${port}`,
  badSetting: program.badSetting,
  grow: growDisk,
};

export const agent: Kind = {
  name: "agent",
  covers: "agent",
  types: ["ocf:heartbeat:anything"],
  create(scene, role) {
    const line = onOwnPort(scene, role);
    const parameters = `binfile=/usr/bin/env 'cmdline_options=PORT=${role.port} ${line}' pidfile=/run/${role.key}.pid`;
    return create(scene, role, `--agent anything ${parameters}`);
  },
  grow: growDisk,
};

/** A program on the lab's shared volume. */
export const cephVolume: Kind = {
  name: "volume",
  covers: "volume",
  types: ["Generic Application", "Volume Access", "Volume Server"],
  unusedProperties: ["CommandLine", "DataDirectory"],
  async create(scene, { name, key, address, port = 8080 }) {
    const line = ledgerLine("%ADDRESS%", `${volumePath(VOLUME)}/${key}.numbers`);
    await scene.admin.run(`role create ${name} --address ${address} --port ${port} -- ${line}`);
    return { protocol: "ledger", address, port };
  },
  backedUpAs: () => `${VOLUME} volume`,
};

export const poolVolume: Kind = {
  ...cephVolume,
  types: [...cephVolume.types, "Physical Disk"],
  sizedEntry: async () => ["volumes", VOLUME],
  grow: (scene, _, resize) =>
    checkGrowth(
      scene.host(HOME),
      volumePath(VOLUME),
      resize ?? ((size) => scene.admin.run(`volume grow ${VOLUME} --size ${size}`)),
    ),
};
