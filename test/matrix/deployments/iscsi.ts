import assert from "node:assert/strict";
import { HOST_PROGRAMS } from "../../../scripts/testing/suites.ts";
import { detectsMarginalPaths } from "../../../src/service/validation/multipath.ts";
import { sh, until } from "../../storage/rounds/commands.ts";
import { PATH, VOLUME } from "../../volumes/rig.ts";
import { ledger, ledgerCommand, ledgerOptions, ledgerPattern } from "../ledger.ts";
import type { Deployment } from "../site.ts";
import {
  cable,
  clusterDaemons,
  daemon,
  linkToOwner,
  localStorage,
  monitor,
  mount,
  node,
  program,
  sharedStorage,
  STORAGE_DETECTION_MS,
  switchPort,
} from "../victims.ts";
import type { Victim } from "../victims.ts";

const APP = ledger("app", "10.77.0.60", 20_000);
const STORAGE = sharedStorage(VOLUME, [APP.role]);

/** As docs/how-to/disks.md has them. */
const MULTIPATH_SETTINGS = `defaults {
  marginal_pathgroups on
}
overrides {
  no_path_retry queue
  fast_io_fail_tmo 1
  san_path_err_threshold 1
  san_path_err_forget_rate 300
  san_path_err_recovery_time 600
}
`;

function path(number: number): Victim {
  return {
    name: `path${number}`,
    title: `The coordinator's path ${number + 1} to the storage`,
    at: "coordinator",
    part: { kind: "link", to: "storage", network: `net${number}` },
    hypothesis: (node) => ({ what: "pathLost", node, disk: VOLUME }),
    touches: [],
    detectionMs: STORAGE_DETECTION_MS,
  };
}

/** A daemon of the initiator, which no I/O passes through. */
function initiator(name: string, option: string): Victim {
  const restart = `sleep 1; setsid --fork ${name} ${option} < /dev/null >> /var/log/${name}.log 2>&1`;
  return { ...daemon("coordinator", name, new RegExp(`^${name} `), restart), hypothesis: undefined };
}

export const iscsi: Deployment = {
  name: "iscsi",
  title: "Three nodes with a shared volume on iSCSI",
  description:
    "`app` is a program that writes to the volume. Each of two networks has one path to the storage, " +
    "and the clients use the first.",
  lab: { hosts: 3, kernel: { storage: "iscsi", disks: [256 * 1024 ** 2], needsGate: true } },
  needs: [...HOST_PROGRAMS, "curl", "python3", "mkfs.ext4"],
  workloads: [APP],
  volumeRole: `${VOLUME} volume`,
  victims: [
    ...(["owner", "coordinator"] as const).flatMap((at) => [node(at), cable(at, 0), cable(at, 1), monitor(at)]),
    node("standby"),
    linkToOwner("coordinator", 0),
    ...clusterDaemons("coordinator"),
    path(0),
    path(1),
    {
      ...localStorage(VOLUME),
      name: "paths",
      title: "Each of the coordinator's paths to the storage",
      at: "coordinator",
      part: { kind: "link", to: "storage" },
    },
    {
      ...localStorage(VOLUME),
      name: "sessions",
      title: "Each of the coordinator's iSCSI sessions",
      at: "coordinator",
      part: { kind: "sessions" },
    },
    switchPort("coordinator"),
    {
      ...mount(VOLUME, PATH),
      // The owner uses the volume through the coordinator, so the loss of its own paths would be another question.
      hypothesis: () => ({ what: "resourceFails", resource: `${APP.role} volume ${VOLUME}` }),
      except: ["read-only"],
    },
    STORAGE,
    { ...STORAGE, name: "lun", title: "The storage's disk", part: { kind: "lun" } },
    { ...STORAGE, name: "volume", title: "The volume", at: "owner", part: { kind: "fileSystem", path: PATH } },
    program("program", ledgerPattern(APP), "app program"),
    program("mountd", /^\S*rpc\.mountd/, `${VOLUME} volume server`, "coordinator"),
    program("nfsdcld", /^\S*nfsdcld/, `${VOLUME} volume server`, "coordinator"),
    initiator("iscsid", "--foreground"),
    initiator("multipathd", "-d"),
  ],

  async prepare(host, { nodes }) {
    if (!nodes.includes(host.name)) return;
    const isDetected = async () => detectsMarginalPaths(await sh(host, "multipathd show config local"));
    assert.equal(await isDetected(), false, "`validate` would not warn about the default settings");
    await sh(host, "cat >> /etc/multipath.conf; multipathd reconfigure", { input: MULTIPATH_SETTINGS });
    await until("`validate` would accept the settings", isDetected);
  },

  async setUp(site) {
    await site.muster(`disk add ${VOLUME} ${site.lab.storage!.disks[0]!.device}`);
    await site.muster(`volume add ${VOLUME}`);
    await site.muster(`role create ${ledgerOptions(APP)} -- ${ledgerCommand(site, APP, PATH)}`);
  },
};
