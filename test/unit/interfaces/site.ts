import { after } from "node:test";
import { createApi } from "../../../src/api/server.ts";
import { createProgram } from "../../../src/cli/program.ts";
import { run } from "../../../src/cli/run.ts";
import { ClusterClient } from "../../../src/client/cluster-client.ts";
import { describeVolumes, replicaSets } from "../../../src/core/index.ts";
import type { PoolOrder } from "../../../src/model/pools/orders.ts";
import { snapshotVolume } from "../../../src/model/pools/records.ts";
import { imageView } from "../../../src/model/vms/images.ts";
import type { ImageView } from "../../../src/model/vms/images.ts";
import type { VmOrder, VmSnapshot } from "../../../src/model/vms/requests.ts";
import { routeUpgrades } from "../../../src/platform/http/upgrades.ts";
import { sealCommand } from "../../../src/service/admission/secret-values.ts";
import { DEVICE_BYTES, PoolNodes } from "../../support/pool-nodes.ts";
import { FacadeOfCore } from "../api/facade.ts";
import { confirmChanges } from "../api/servers.ts";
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
function simulateNodes({ answers }: FacadeOfCore, calls: string[]): void {
  // Each node has a device of its own, and n3 lacks the shared one.
  answers.disks = (node) => [
    { ...EMPTY, id: `serial:${node}`, device: "/dev/sdb" },
    ...(node === "n3" ? [] : [{ ...EMPTY, id: "wwn:shared", device: "/dev/sdc" }]),
  ];
  answers.rescanDisk = () => ({ sizeBytes: 2 * GIB });
  answers.growDisk = (node) => (calls.push(`growDisk on ${node}`), { problem: null });
  answers.controlProgram = (node, { action }) =>
    action === "reload"
      ? (calls.push(`reload on ${node}`), { problem: null })
      : { problem: action === "test" ? "a mistake in line 3" : null };
  let holder = "";
  answers.fenceStep = (node, { action }) => {
    calls.push(`${action} on ${node}`);
    if (action === "take") holder = node;
    return action === "write" && node !== holder ? { kind: "refused", reason: "reserved" } : { kind: "done" };
  };
  answers.rbdImage = (node, order) => {
    if (order.action !== "inspect" && !order.dryRun) calls.push(`${order.action} ${order.id} on ${node}`);
    return { problem: null, warnings: [], disk: { ...EMPTY, drivers: ["rbd"], id: order.id, device: "" } };
  };
  const snapshots: VmSnapshot[] = [];
  const images: ImageView[] = [];
  const support = { hasKvm: true, machineTypes: ["pc-q35-7.2"], cpuModels: ["Nehalem"] };
  const examineDisks = { isSaved: false, missing: [], snapshots: [] };
  const results: Readonly<Record<string, unknown>> = { support, snapshots, examineDisks, leaveLibvirt: [], sizes: 0 };
  answers.examine = () => ({ before: null, after: null });
  answers.machineQuery = (node, { name, order }) => {
    if (name === "sizes" && (order as VmOrder<"sizes">).disks[0]?.kind === "rbd") return { result: GIB } as never;
    if (name === "listImages") return { result: images } as never;
    if (name === "wake") calls.push(`wake on ${node}`);
    return { result: results[name] ?? null } as never;
  };
  answers.machineChange = (node, { name, order }) => {
    const { dryRun, action, name: snapshot } = order as VmOrder<"snapshot"> & { readonly dryRun?: boolean };
    if (dryRun !== true) calls.push(`${action ?? name} on ${node}`);
    if (name === "storeImage") images.push(imageView("data", snapshot, GIB));
    if (action === "create") snapshots.push({ name: snapshot, atMs: 0, disks: ["disk0"] });
    return { result: name === "examineDisks" ? examineDisks : null };
  };
}

/** Each node has the empty devices /dev/sdd and /dev/sde, and all share /dev/sdc. */
function simulatePools({ answers }: FacadeOfCore, pools: PoolNodes, calls: string[]): void {
  const labels = new Map<string, string>();
  answers.poolQuery = (node, { name, order }) => {
    if (name === "activity") return { result: null };
    const { device: path } = order as PoolOrder<"inspect">;
    const [id, holds] = [path === "/dev/sdc" ? "wwn:shared" : null, path === "/dev/used" ? "ext4 1234" : null];
    return { result: { path, sizeBytes: DEVICE_BYTES, id, holds, physicalVolume: labels.get(node + path) } };
  };
  answers.poolChange = (node, { name, order }) => {
    const { device, uuid, disk, name: snapshot } = order as PoolOrder<"label"> & PoolOrder<"snapshot">;
    calls.push(`${name} on ${node}`);
    if (name === "label") labels.set(node + device, uuid);
    else pools.lvmOn(node).volumes.set(snapshotVolume(disk.id, snapshot), GIB);
    pools.follow();
    return { result: null };
  };
}

/** The commands after which nodes mount or unmount volumes. */
const FOLLOWED = /^(group\.(online|offline|move)|resource\.offline|volume\.add)$/;

/** The nodes react within each command. Ids are made from the log position, so nothing may depend on a timer. */
function reactAtOnce(facade: FacadeOfCore, pools: PoolNodes, calls: string[], isAudited: boolean): void {
  const send = facade.command.bind(facade);
  facade.command = async (command, ...rest) => {
    if (command.verb === "audit.record" && !isAudited) return { error: null, note: null, at: { epoch: 1, index: 0 } };
    const hasSecrets = command.verb.startsWith("backuptarget.") || JSON.stringify(command).includes("PRIVATE KEY");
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

/** A new cluster, which replaces the previous one. */
export function openSite({ isAudited = false } = {}) {
  const facade = (current = new FacadeOfCore());
  const calls: string[] = [];
  simulateNodes(facade, calls);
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
