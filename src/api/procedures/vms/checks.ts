import { describeVms, describeResources, describeVolumes } from "../../../core/index.ts";
import { PHYSICAL_DISK } from "../../../model/disks.ts";
import { invalid } from "../../../model/errors.ts";
import { quoteWord } from "../../../model/quote.ts";
import { hardwareValues } from "../../../model/vm-plans.ts";
import type { VmPlan } from "../../../model/vm-plans.ts";
import type { VmSupport } from "../../../model/vm-requests.ts";
import type { VmSpec } from "../../../model/vms.ts";
import { volumesNamedIn } from "../../../model/volumes.ts";
import type { Work } from "../work.ts";
import { orderOn, refused, tryOrderOn } from "./nodes.ts";
import type { ValidVm } from "./nodes.ts";

/** Checks that run before a VM is created or changed. All of them throw MusterError. */

/** The capabilities of the nodes that have QEMU. */
export async function supportOfNodes(work: Work): Promise<VmSupport[]> {
  const answers = await Promise.all(
    work.nodes.map(async (node) => ({ node, ...(await tryOrderOn(work, node, "support", {})) })),
  );
  const found = answers.flatMap((answer) => ("result" in answer ? [{ node: answer.node, ...answer.result! }] : []));
  if (found.length === 0) await orderOn(work, work.here, "support", {});
  const emulating = found.filter(({ hasKvm }) => !hasKvm).map(({ node }) => node);
  if (emulating.length > 0) work.warn(`Without KVM, guests are slow on ${emulating.join(", ")}.`);
  return found;
}

/**
 * Asks every node whether it could run the VM once the plan's images exist.
 *
 * @param following paths that are not there yet, or only on the role's node
 * @param force one node is enough
 */
export async function checkNodes(
  work: Work,
  { spec, images }: VmPlan,
  following: readonly string[],
  force = false,
): Promise<void> {
  const disks = spec.disks.filter((disk) => !images.some((image) => image.disk.name === disk.name));
  const values = hardwareValues({ ...spec, disks });
  const volumes = describeVolumes(work.state).map(({ name }) => name);
  const unknown = volumesNamedIn(values).find((name) => !volumes.includes(name));
  if (unknown !== undefined) throw invalid("volume", `there is no shared volume '${unknown}'. See: muster volume list`);
  const { nodes } = work;
  const answers = await Promise.all(nodes.map((node) => tryOrderOn(work, node, "examine", { values, following })));
  const problems = nodes.flatMap((node, at) => {
    const answer = answers[at] ?? null;
    if (answer === null) work.warn(`${node} does not answer and was not checked. Later: muster node check`);
    const problem = answer && ("problem" in answer ? answer.problem : answer.result);
    return problem === null ? [] : [{ node, problem: problem.replace(/\.$/, "") }];
  });
  const sentences = [...Map.groupBy(problems, ({ problem }) => problem)].map(
    ([problem, some]) => `The machine could not run on ${some.map(({ node }) => node).join(", ")}: ${problem}.`,
  );
  const isAnywhere = problems.length < answers.filter((answer) => answer !== null).length;
  if (problems.length > 0 && !(force && isAnywhere))
    throw refused(sentences.join(" ") + (isAnywhere ? " To continue without those nodes, add --force" : ""));
  for (const sentence of sentences) work.warn(sentence);
}

/** Two VMs that write to one image destroy it. Shared disks go through iSCSI. */
export function checkNotShared(work: Work, spec: VmSpec): void {
  for (const { name, hardware } of describeVms(work.state)) {
    if (hardware === null || hardware.uuid === spec.uuid) continue;
    const disk = spec.disks.find(({ source, kind, media }) =>
      hardware.disks.some((one) => one.source === source && kind !== "iscsi" && [media, one.media].includes("disk")),
    );
    if (disk !== undefined) throw invalid("disk", `${disk.source} belongs to the machine '${name}'`);
    const network = spec.networks.find(({ mac }) => hardware.networks.some((one) => one.mac === mac));
    if (network !== undefined) throw invalid("mac", `the machine '${name}' has the address ${network.mac}`);
  }
}

/** The cluster disks of a role. */
export function clusterDisksOf(work: Work, role: string) {
  return describeResources(work.state).filter(({ group, type }) => group === role && type === PHYSICAL_DISK);
}

/** The node that can reach the VM's files: its owner, if it runs or has a cluster disk. */
export function nodeWithFiles(work: Work, { name, state, ownerNode }: ValidVm): string {
  const disks = clusterDisksOf(work, name);
  const offline = disks.find((disk) => disk.state !== "Online");
  if (offline !== undefined)
    throw refused(
      `The files of '${name}' are on the disk '${offline.name}', which is not online`,
      `muster resource start ${quoteWord(offline.name)}`,
    );
  return (state === "Online" || disks.length > 0 ? ownerNode : null) ?? work.here;
}
