import { constants } from "node:os";
import { levelOf } from "../../core/index.ts";
import { invalid } from "../../model/errors.ts";
import type { ProcedureOutcome } from "../../model/procedures/declaration.ts";
import type { InputOf } from "../../model/procedures/index.ts";
import { checkImageName, IMAGE, isPinned } from "../../model/roles/containers.ts";
import type { ContainerImage } from "../../model/roles/containers.ts";
import { quoteWord } from "../../model/text/quote.ts";
import { fetchImage, inspectImage } from "../../platform/podman.ts";
import type { InspectedImage } from "../../platform/podman.ts";
import type { Work } from "./work.ts";

/** A tag can name another image tomorrow, so a role stores the digest that it names on this node now. */

/** For a dry run, which fetches nothing. */
const UNKNOWN_DIGEST = `sha256:${"0".repeat(64)}`;

/** Nodes of earlier levels refuse a local image with its name. */
const LOCAL_NAMES_LEVEL = 7;

const isLocal = (name: string): boolean => name.startsWith("localhost/") || /^(sha256:)?[0-9a-f]{12,64}$/.test(name);

function describe(pinned: string, found: InspectedImage | null): ContainerImage {
  const { Volumes = {}, Entrypoint = [], Cmd = [], StopSignal: signal = "" } = found?.Config ?? {};
  const stopSignal = Object.entries(constants.signals).find(([, number]) => String(number) === signal)?.[0] ?? signal;
  return { pinned, volumes: Object.keys(Volumes).sort(), program: Entrypoint[0] ?? Cmd[0] ?? "", stopSignal };
}

/** Fetches the image unless it was built here, or is here with the digest given. @throws MusterError naming `image` */
export async function pinImage(work: Work, image: string): Promise<ContainerImage> {
  checkImageName(image);
  const node = work.facade.nodeName;
  let found = await inspectImage(image).catch(() => {
    throw invalid("image", `${node} has no Podman. On every node, run: apt install podman`);
  });
  const name =
    found?.RepoTags?.find((tag) => [image, `${image}:latest`].some((one) => tag === one || tag.endsWith(`/${one}`))) ??
    image;
  if (isLocal(name)) {
    if (found === null) throw invalid("image", `${node} has no image ${image}. See: podman images`);
    const isNamed = name.startsWith("localhost/") && !isPinned(name) && levelOf(work.state) >= LOCAL_NAMES_LEVEL;
    return describe(`${isNamed ? `${name}=` : ""}sha256:${found.Id}`, found);
  }
  if (found === null || !isPinned(image)) {
    work.step(`Fetch ${name} on ${node}`);
    const problem = work.dryRun ? null : await fetchImage(name);
    if (problem !== null) throw invalid("image", problem);
    found = await inspectImage(name);
  }
  const pinned = isPinned(image) ? image : `${name}@${found?.Digest ?? UNKNOWN_DIGEST}`;
  return describe(pinned, found);
}

export async function setImage(work: Work, { group, image }: InputOf<"role set-image">): Promise<ProcedureOutcome> {
  const role = await work.reader.ask("role show", group);
  const parts = await Promise.all(role.resources.map((one) => work.reader.ask("resource show", one)));
  const containers = parts.filter(({ privateProperties }) => Boolean(privateProperties[IMAGE]));
  if (containers.length !== 1)
    throw invalid("group", `role '${role.name}' has ${containers.length} containers, not one`);
  const { name: resource, privateProperties } = containers[0]!;
  const pinned = isPinned(image) ? image : (await pinImage(work, image)).pinned;
  if (pinned === privateProperties[IMAGE] && !work.dryRun)
    return work.outcome(role.name, { message: `It has this image already: ${pinned}` });
  const change = { verb: "resource.set", resource, privateProperties: { [IMAGE]: pinned } } as const;
  const plan = await work.rehearse([change]);
  if (work.dryRun) return work.outcome(role.name, { plan });
  await work.command(change);
  const next = [
    `When no node lacks it in 'muster status', restart the role: muster role restart ${quoteWord(role.name)}`,
  ];
  return work.outcome(role.name, { message: `The image of '${role.name}' is now ${pinned}`, next });
}
