import { describeImage, inspectImage } from "../../../drivers/containers/images.ts";
import type { Command } from "../../../model/commands/index.ts";
import { formerCommandOf, isFormerContainer } from "../../../model/containers/former.ts";
import { IMAGE, podmanImageOf } from "../../../model/containers/images.ts";
import type { ContainerImage } from "../../../model/containers/images.ts";
import { temporaryPathsOf } from "../../../model/containers/options.ts";
import { MAIN_CONTAINER } from "../../../model/containers/properties.ts";
import { containerText, readContainer } from "../../../model/containers/settings.ts";
import { declaredPaths, volumeAround, volumesToKeep } from "../../../model/containers/volumes.ts";
import type { Volume } from "../../../model/containers/volumes.ts";
import { invalid, notNow } from "../../../model/errors.ts";
import type { ResourceRecord } from "../../../model/objects.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { keepCommand, readKeptPath, requireKept, volumeValues } from "../../../model/roles/new-containers.ts";
import { muster } from "../../../model/text/quote.ts";
import type { Work } from "../work.ts";
import { reportVolumes } from "./compose.ts";
import { fetchOnAllNodes, pinImage } from "./images.ts";
import {
  chooseContainer,
  containerRole,
  dependingOn,
  diskAdvice,
  nameOfContainer,
  requireConverted,
  storageOf,
} from "./role.ts";
import type { ContainerRole } from "./role.ts";

/** `role set-image` and `role keep`: changes of one container, which its next start takes over. */

/** The command that gives a container the image that it has now. */
export function setImageCommand({ view, containers }: ContainerRole, container: ResourceRecord): string {
  const name = isFormerContainer(container) ? container.name : nameOfContainer(container);
  const which = containers.length === 1 ? [] : ["--container", name];
  return muster`role set-image ${view.name} ${String(container.privateProperties[IMAGE])} ${which}`;
}

/** The volumes that a container needs in addition for these paths. */
function addedVolumes(container: ResourceRecord, paths: readonly string[]): Volume[] {
  const name = nameOfContainer(container);
  return volumesToKeep(readContainer(container.privateProperties).volumes, paths, name === MAIN_CONTAINER ? "" : name);
}

export async function setImage(work: Work, input: InputOf<"role set-image">): Promise<ProcedureOutcome> {
  const role = containerRole(work, input.group);
  const { name } = role.view;
  const container = chooseContainer(role, input.container);
  const isFormer = isFormerContainer(container);
  const image = await pinImage(work, input.image);
  const { pinned } = image;
  if (pinned === container.privateProperties[IMAGE] && !work.dryRun)
    return work.outcome(name, { message: `It has this image already: ${pinned}` });
  if (isFormer) requireVolumes(name, container, image);
  const privateProperties = { [IMAGE]: pinned, ...(!isFormer && (await withVolumesOf(work, name, container, image))) };
  const change = { verb: "resource.set", resource: container.name, privateProperties } as const;
  const plan = await work.rehearse([change]);
  await fetchOnAllNodes(work, [pinned], input.force === true);
  if (work.dryRun) return work.outcome(name, { plan });
  await work.command(change);
  const next = [
    `Next: ${muster`resource restart ${container.name}`}`,
    `To go back to the former image: ${setImageCommand(role, container)}`,
  ];
  return work.outcome(name, { message: `The image of '${container.name}' is now ${pinned}`, next });
}

/** The values with the volumes that a new image declares. Those of the former one stay, with their data. */
async function withVolumesOf(work: Work, role: string, container: ResourceRecord, image: ContainerImage) {
  const { volumes, dataDirectory, options } = readContainer(container.privateProperties);
  const declared = declaredPaths(image.volumes).filter((path) => !temporaryPathsOf(options).includes(path));
  const added = addedVolumes(container, declared);
  requireKept("image", "the image", added, container.privateProperties, (paths) => {
    const keep = `${keepCommand(role, nameOfContainer(container), paths[0]!)} --disk DISK`;
    const waiver = muster`resource set ${container.name} ${`DisposablePaths+=${paths.join(",")}`}`;
    return `First run '${keep}'. If they may be lost: ${waiver}`;
  });
  reportVolumes(work, `'${container.name}'`, added, dataDirectory);
  if (added.length === 0 || dataDirectory === "") return {};
  const former = describeImage(
    "",
    await inspectImage(podmanImageOf(containerText(container.privateProperties, IMAGE))),
  );
  const [left] = declaredPaths(former.volumes).filter((path) => !declared.includes(path));
  if (left !== undefined) {
    const { target } = added[0]!;
    const keep = keepCommand(role, nameOfContainer(container), target);
    throw notNow(
      `The image has its data in ${target}, and no longer in ${left}. It would start without them.`,
      `First add that path, and then move the data as the image requires: ${keep}`,
    );
  }
  return volumeValues([...volumes, ...added], dataDirectory);
}

/** A container of release 0.5.0 would get a volume on the node, which each stop deletes. */
function requireVolumes(role: string, { privateProperties }: ResourceRecord, image: ContainerImage): void {
  const { options } = formerCommandOf(privateProperties);
  const isMounted = (path: string): boolean => options.some((word) => word.split(/[:,=]/).includes(path));
  const lacking = privateProperties["DataDirectory"]
    ? declaredPaths(image.volumes).filter((path) => !isMounted(path))
    : [];
  if (lacking.length > 0)
    throw notNow(
      `The image declares the volume ${lacking.join(", ")}, which this container would not keep.`,
      `Next: ${muster`role convert ${role}`}`,
    );
}

export async function keepPath(work: Work, input: InputOf<"role keep">): Promise<ProcedureOutcome> {
  const role = containerRole(work, input.group);
  requireConverted(role);
  const { name } = role.view;
  const container = chooseContainer(role, input.container);
  const path = readKeptPath(input.path, "path");
  const { volumes } = readContainer(container.privateProperties);
  const around = volumeAround(volumes, path);
  if (around !== undefined) throw invalid("path", `${path} is in the volume ${around.target} already`);
  const { dataDirectory, disk, commands: attach } = await storageOf(work, role, input.disk);
  if (disk === null) throw invalid("--disk", `role '${name}' has no disk. ${diskAdvice(name)}`);
  const resource = container.name;
  const privateProperties = volumeValues([...volumes, ...addedVolumes(container, [path])], dataDirectory);
  const commands: Command[] = [
    ...attach,
    ...dependingOn(role, container, disk),
    { verb: "resource.set", resource, privateProperties, dataMoved: true },
  ];
  const plan = await work.rehearse(commands);
  work.step(`Keep ${path} of '${resource}' on the disk '${disk}'`);
  if (work.dryRun) return work.outcome(name, { plan });
  for (const command of commands)
    await (command.verb === "resource.online" ? work.complete(command) : work.command(command));
  if (role.view.wantedState !== "Online") return work.outcome(name, { message: "It takes effect at the next start." });
  return work.outcome(name, {
    message:
      `What the container has written to ${path} is copied to the disk when it stops. ` +
      "Until then, a failover loses it.",
    next: [`Next: ${muster`resource restart ${resource}`}`],
  });
}
