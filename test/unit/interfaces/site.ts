import { after } from "node:test";
import { createApi } from "../../../src/api/server.ts";
import { createProgram } from "../../../src/cli/program.ts";
import { run } from "../../../src/cli/run.ts";
import { ClusterClient } from "../../../src/client/cluster-client.ts";
import { describeVolumes, replicaSets } from "../../../src/core/index.ts";
import { snapshotVolume } from "../../../src/model/pools/records.ts";
import { routeUpgrades } from "../../../src/platform/http/upgrades.ts";
import { sealCommand } from "../../../src/service/admission/secret-values.ts";
import { DEVICE_BYTES, PoolNodes } from "../../support/pool-nodes.ts";
import { FacadeOfCore } from "../api/facade.ts";
import { confirmChanges } from "../api/servers.ts";
import { simulateQemu } from "../api/simulated-qemu.ts";
import { capturePrinted } from "../cli/in-process.ts";
import { Forms } from "../console/forms.ts";
import { reportAll, ROLE } from "./replicated-role.ts";
import { finishBackups, finishRepair, simulateBackups } from "./simulated-backups.ts";

/** The real API and core in this process, with three simulated nodes that have disks, Ceph and QEMU. */

export const TOKEN = "root";
export const GIB = 1024 ** 3;

export type Site = ReturnType<typeof openSite>;

const EMPTY = { sizeBytes: GIB, drivers: ["scsi"], content: { kind: "empty" }, problem: null } as const;

/** @param calls receives what the nodes are asked to change */
function simulateNodes({ answers, jobs }: FacadeOfCore, calls: string[]): void {
  // Each node has a device of its own, and n3 lacks the shared one.
  answers.disks = (node) => [
    { ...EMPTY, id: `serial:${node}`, device: "/dev/sdb" },
    ...(node === "n3" ? [] : [{ ...EMPTY, id: "wwn:shared", device: "/dev/sdc" }]),
  ];
  answers.dataBytes = () => 0;
  answers.rescanDisk = () => ({ sizeBytes: 2 * GIB });
  jobs["disk.grow"] = (node) => (calls.push(`growDisk on ${node}`), { problem: null });
  jobs["program.control"] = (node, { action }) =>
    action === "reload"
      ? (calls.push(`reload on ${node}`), { problem: null })
      : { problem: action === "test" ? "a mistake in line 3" : null };
  let holder = "";
  jobs["disk.fenceStep"] = (node, { action }) => {
    calls.push(`${action} on ${node}`);
    if (action === "take") holder = node;
    return action === "write" && node !== holder ? { kind: "refused", reason: "reserved" } : { kind: "done" };
  };
  jobs["disk.image"] = (node, order) => {
    if (order.action !== "inspect" && !order.dryRun) calls.push(`${order.action} ${order.id} on ${node}`);
    return { problem: null, warnings: [], disk: { ...EMPTY, drivers: ["rbd"], id: order.id, device: "" } };
  };
}

/** n1 has the DRBD resource r0 on its own device. The other copy is on a machine that is not a node. */
function simulateDrbd({ jobs }: FacadeOfCore, calls: string[]): void {
  const volumes = [{ number: 0, minor: 1, disk: "/dev/sdb", metadata: "internal" }];
  const hosts = ["n1", "old"].map((name, at) => ({
    names: [name],
    address: `192.0.2.${at + 1}`,
    port: 7789,
    volumes,
    hasProxy: false,
  }));
  const r0 = { name: "r0", file: "/etc/drbd.d/r0.res", hosts, protocol: "C", allowsTwoPrimaries: false };
  const status = { connection: "Connected", role: "Secondary", peerRole: "Primary", isSuspended: false };
  jobs["drbd.configuration"] = (node) => ({ hostName: node, resources: node === "n1" ? [r0] : [] });
  jobs["drbd.inspect"] = (node) => ({
    deviceId: `serial:${node}`,
    content: { kind: "signature", type: "xfs", uuid: "1234" },
    status: { ...status, disk: "UpToDate", peerDisk: "UpToDate" },
  });
  jobs["drbd.devices"] = (_node, { path }) => ({ path: "/dev/sdb", isSame: path !== null });
  jobs["drbd.release"] = (node) => (calls.push(`release on ${node}`), null);
}

/** Each node has the empty devices /dev/sdd and /dev/sde, and all share /dev/sdc. */
function simulatePools({ jobs }: FacadeOfCore, pools: PoolNodes, calls: string[]): void {
  const labels = new Map<string, string>();
  const changed = (what: string, node: string): null => (calls.push(`${what} on ${node}`), pools.follow(), null);
  jobs["pool.activity"] = () => null;
  jobs["pool.inspect"] = (node, { device: path }) => {
    const [id, holds] = [path === "/dev/sdc" ? "wwn:shared" : null, path === "/dev/used" ? "ext4 1234" : null];
    return { path, sizeBytes: DEVICE_BYTES, id, holds, physicalVolume: labels.get(node + path) };
  };
  jobs["pool.label"] = (node, { device, uuid }) => (labels.set(node + device, uuid), changed("label", node));
  jobs["pool.snapshot"] = (node, { disk, name }) => {
    pools.lvmOn(node).volumes.set(snapshotVolume(disk.id, name), GIB);
    return changed("snapshot", node);
  };
}

/** The commands after which nodes mount or unmount volumes. */
const FOLLOWED = /^(group\.(online|offline|move)|resource\.offline|volume\.add)$/;

/** The nodes react within each command. Ids are made from the log position, so nothing may depend on a timer. */
function reactAtOnce(facade: FacadeOfCore, pools: PoolNodes, calls: string[], isAudited: boolean): void {
  const send = facade.command.bind(facade);
  facade.command = async (command, ...rest) => {
    if (command.verb === "audit.record" && !isAudited) return { error: null, note: null, at: { epoch: 1, index: 0 } };
    const hasSecrets =
      /^(backuptarget|standby)\./.test(command.verb) || JSON.stringify(command).includes("PRIVATE KEY");
    const outcome = await send(hasSecrets ? sealCommand(facade.state(), facade.secrets, command) : command, ...rest);
    if (/^(share|iscsi)\.|^resource.set$/.test(command.verb)) await confirmChanges(facade);
    // A repair changes the disk, and leaves the configuration as it was.
    if (command.verb === "disk.consent" && command.repair === "safe") calls.push(`repair of ${command.resource}`);
    if (command.verb === "resource.set" && replicaSets(facade.state()).some(({ role }) => role.name === ROLE))
      reportAll(facade);
    if (command.verb === "replica.choose") facade.passTime(20_000);
    if (/^(pool|disk)\./.test(command.verb) && facade.state().tables.pools.size > 0) pools.follow();
    if (/^backup(job.run|.verify|.test)$/.test(command.verb)) await finishBackups(facade);
    if (command.verb === "backup.repair") await finishRepair(facade, command.target);
    if (FOLLOWED.test(command.verb)) facade.followVolumes();
    return outcome;
  };
}

let current = new FacadeOfCore();

/** An API compiles its schemas again, which would take most of the time. So all sites share one. */
const server = createApi(
  new Proxy(current, {
    get(_first, key) {
      const member: unknown = Reflect.get(current, key);
      return typeof member === "function" ? member.bind(current) : member;
    },
  }),
  { token: TOKEN },
);
routeUpgrades((await server).server);
const url = await (await server).listen({ host: "127.0.0.1", port: 0 });
after(async () => (await server).close());

/** A new cluster, which replaces the previous one. @param options a browser needs a `directory` for the console */
export function openSite({ isAudited = false, directory }: { isAudited?: boolean; directory?: string } = {}) {
  const facade = (current = new FacadeOfCore({ directory }));
  const calls: string[] = [];
  simulateNodes(facade, calls);
  simulateDrbd(facade, calls);
  simulateQemu(facade, calls);
  const send = facade.command.bind(facade);
  const pools = new PoolNodes(
    () => facade.state(),
    (command) => void send(command, 0).catch(() => undefined),
  );
  simulatePools(facade, pools, calls);
  simulateBackups(facade, calls);
  reactAtOnce(facade, pools, calls, isAudited);
  return {
    facade,
    pools,
    url,
    calls,
    client: new ClusterClient({ url, token: TOKEN }),
    forms: new Forms(facade, server),
    /** All that a request can change: the database, the coordinators of volumes, and the files of the nodes. */
    summary: (): string =>
      [facade.durable(), ...describeVolumes(facade.state()).map(({ coordinator }) => coordinator), ...calls].join("\n"),
    /** @returns what it prints @throws MusterError */
    muster(args: readonly string[]): Promise<string> {
      Object.assign(process.env, { MUSTER_CONNECT: url, MUSTER_TOKEN: TOKEN });
      return capturePrinted(() => run(args, createProgram));
    },
  };
}
