import { describeNodes } from "../../../core/index.ts";
import { describeImage, fetchImage, inspectImage, whyOtherProcessor } from "../../../drivers/containers/images.ts";
import { withHealthCheck } from "../../../drivers/containers/images.ts";
import { checkImageName, isInRegistry, isPinned, podmanImageOf } from "../../../model/containers/images.ts";
import type { ContainerImage } from "../../../model/containers/images.ts";
import { invalid, notNow } from "../../../model/errors.ts";
import { installAdvice } from "../../../model/metapackages.ts";
import type { Work } from "../work.ts";

/** A tag can name another image tomorrow, so a role stores the digest that it names on this node now. */

/** For a dry run, which fetches nothing. */
const UNKNOWN_DIGEST = `sha256:${"0".repeat(64)}`;

const isLocal = (name: string): boolean => name.startsWith("localhost/") || /^(sha256:)?[0-9a-f]{12,64}$/.test(name);

/** Whether a dry run has not learned what the image declares. */
export function isUnknown({ pinned }: ContainerImage): boolean {
  return pinned.endsWith(UNKNOWN_DIGEST);
}

/** Fetches the image unless it was built here, or is here with the digest given. @throws MusterError naming `image` */
export async function pinImage(work: Work, image: string): Promise<ContainerImage> {
  checkImageName(image);
  const node = work.here;
  let found = await inspectImage(podmanImageOf(image)).catch(() => {
    throw invalid("image", `${node} has no Podman. Every node needs it. ${installAdvice("podman")}`);
  });
  const describe = async (pinned: string): Promise<ContainerImage> => {
    const foreign = found === null ? null : await whyOtherProcessor(found);
    if (foreign !== null) throw invalid("image", `${node} cannot run ${image}: ${foreign}`);
    const refuse = ({ message }: Error): never => {
      throw invalid("image", `${node} cannot read the health check of ${image}: ${message}`);
    };
    return describeImage(pinned, found && (await withHealthCheck(found).catch(refuse)));
  };
  if (found !== null && isPinned(image)) return describe(image);
  const name =
    found?.RepoTags?.find((tag) => [image, `${image}:latest`].some((one) => tag === one || tag.endsWith(`/${one}`))) ??
    image;
  if (isLocal(name) && !isInRegistry(name)) {
    if (found === null) throw invalid("image", `${node} has no image ${image}. See: podman images`);
    return describe(`${name.startsWith("localhost/") ? `${name}=` : ""}sha256:${found.Id}`);
  }
  work.step(`Fetch ${name} on ${node}`);
  const problem = work.dryRun ? null : await fetchImage(work.facade.directory, name);
  if (problem !== null) throw invalid("image", problem);
  found = await inspectImage(name);
  return describe(isPinned(image) ? image : `${name}@${found?.Digest ?? UNKNOWN_DIGEST}`);
}

/**
 * Has all nodes fetch and check the images, so that a failover never waits for a registry.
 *
 * @param force another node that cannot get them is only a warning
 * @throws MusterError before anything has changed
 */
export async function fetchOnAllNodes(work: Work, images: readonly string[], force: boolean): Promise<void> {
  if (images.length === 0) return;
  const others = describeNodes(work.state).filter(({ name }) => name !== work.here);
  const isThere = ({ state }: (typeof others)[number]): boolean => state === "Up" || state === "Paused";
  for (const { name } of others.filter((one) => !isThere(one)))
    work.warn(`Warning: ${name} is not up. It can run the role only when it has the images.`);
  const names = others.filter(isThere).map(({ name }) => name);
  if (names.length > 0 && images.some(isInRegistry)) work.step(`Fetch the images on ${names.join(", ")}`);
  if (work.dryRun) return;
  const order = { images: [...new Set(images)] };
  const own = await work.on(work.here, "container.fetch", order);
  if (own.problem !== undefined) throw invalid("image", `on ${work.here}, ${own.problem}`);
  const replies = await Promise.all(names.map((node) => work.on(node, "container.fetch", order)));
  const problems = replies.flatMap(({ problem }, at) => (problem === undefined ? [] : `On ${names[at]}, ${problem}`));
  if (problems.length > 0 && !force)
    throw notNow(problems.join("\n"), "Nothing was changed. Repeat the command when that is fixed, or add --force.");
  for (const problem of problems) work.warn(`Warning: ${problem}`);
}
