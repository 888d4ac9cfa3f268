import type { Command } from "../../../model/commands/index.ts";
import { convertContainer } from "../../../model/containers/conversion.ts";
import { isFormerContainer } from "../../../model/containers/former.ts";
import { IMAGE } from "../../../model/containers/images.ts";
import { writePort } from "../../../model/containers/ports.ts";
import { publishedPortsOf } from "../../../model/containers/settings.ts";
import { CONTAINER, CONTAINER_NETWORK } from "../../../model/containers/types.ts";
import { invalid, notNow } from "../../../model/errors.ts";
import type { ResourceRecord } from "../../../model/objects.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import type { PropertyBag } from "../../../model/properties/definition.ts";
import { hasClientAddress } from "../../../model/resource-types.ts";
import { firstFree } from "../../../model/roles/derived-names.ts";
import { quoteWord } from "../../../model/text/quote.ts";
import type { Work } from "../work.ts";
import { pinImage } from "./images.ts";
import { allOf, containerRole, requireContainersLevel } from "./role.ts";
import type { ContainerRole } from "./role.ts";
import { keepingSecrets } from "./secrets.ts";

/** `role convert`. The data stay where they are, so a container that does not start is converted back. */

/** Those that a container depends on come first. */
function inStartOrder(containers: readonly ResourceRecord[]): ResourceRecord[] {
  const depthOf = (one: ResourceRecord): number =>
    Math.max(
      0,
      ...containers.filter(({ id }) => one.dependencies.flat().includes(id)).map((other) => 1 + depthOf(other)),
    );
  return containers.toSorted((one, other) => depthOf(one) - depthOf(other));
}

/** The command that creates a resource with the name, the owners and the dependencies of this one. */
function creationOf(work: Work, { view, resources }: ContainerRole, one: ResourceRecord, more: readonly string[]) {
  const nameOf = (id: string): string => `[${resources.find((other) => other.id === id)!.name}]`;
  const clauses = one.dependencies.map((ids) =>
    ids.length === 1 ? nameOf(ids[0]!) : `(${ids.map(nameOf).join(" or ")})`,
  );
  const { PersistentState: _state, ...properties } = one.properties;
  return {
    verb: "resource.create",
    name: one.name,
    group: view.name,
    type: one.type,
    properties,
    privateProperties: keepingSecrets(work, one, one.privateProperties),
    dependency: [...clauses, ...more.map((name) => `[${name}]`)].join(" and "),
    ...(one.possibleOwners && {
      possibleOwners: one.possibleOwners.map((id) => work.state.tables.nodes.get(String(id))!.name),
    }),
  } as const satisfies Command;
}

async function valuesOf(
  work: Work,
  one: ResourceRecord,
  publish: readonly string[],
  isAlone: boolean,
): Promise<PropertyBag> {
  const image = await pinImage(work, String(one.privateProperties[IMAGE]));
  const { values, leftOut } = convertContainer(one.privateProperties, image, publish);
  if (leftOut.length > 0)
    work.warn(`Warning: '${one.name}' loses its ${leftOut.join(" and ")}, which ran on the node.`);
  if (!isAlone) {
    work.warn(
      "Warning: the containers find each other on the node's network, so they stay there. " +
        "See: muster role update --help",
    );
    return {
      ...values,
      ContainerName: one.name.replaceAll(/[^\w.-]/g, "-").replace(/^\W/, "c"),
      NodeNetwork: 1,
      NodeUsers: 1,
    };
  }
  const ports = publishedPortsOf(values).map(writePort).join(", ");
  if (ports === "")
    work.warn(`Warning: no port of '${one.name}' is published, so clients cannot reach it. See --publish.`);
  else work.step(`Publish only port ${ports} of '${one.name}'`);
  return values;
}

export async function convertRole(
  work: Work,
  { group, publish = [] }: InputOf<"role convert">,
): Promise<ProcedureOutcome> {
  requireContainersLevel(work, "The conversion");
  const role = containerRole(work, group);
  const { name, wantedState } = role.view;
  const former = inStartOrder(role.containers.filter(isFormerContainer));
  if (former.length === 0) throw invalid("group", `the containers of role '${name}' are confined already`);
  const dependent = role.resources.find(
    (one) => !former.includes(one) && former.some(({ id }) => one.dependencies.flat().includes(id)),
  );
  if (dependent !== undefined)
    throw notNow(
      `'${dependent.name}' depends on a container, which is replaced.`,
      `Remove that dependency, and set it again afterwards. See: muster resource show ${quoteWord(dependent.name)}`,
    );
  const present = role.resources.find(({ type }) => type === CONTAINER_NETWORK)?.name;
  const network = present ?? firstFree(`${name} network`, (one) => work.state.resourceIdNamed(one) !== undefined);
  const dependency = allOf(role.resources.filter(({ type }) => hasClientAddress(type)).map((one) => one.name));
  const first: Command[] =
    present === undefined
      ? [{ verb: "resource.create", name: network, group: name, type: CONTAINER_NETWORK, dependency }]
      : [];
  const converted: Command[] = [];
  for (const one of former) {
    const privateProperties = keepingSecrets(work, one, await valuesOf(work, one, publish, former.length === 1));
    converted.push({ ...creationOf(work, role, one, [network]), type: CONTAINER, privateProperties });
    work.step(`Replace '${one.name}' by a confined container with the same data`);
  }
  const original = former.map((one) => creationOf(work, role, one, []));
  const names = former.map((one) => one.name).toReversed();
  const stops = names.map((resource): Command => ({ verb: "resource.offline", resource }));
  const deletions = names.map((resource): Command => ({ verb: "resource.delete", resource, force: true }));
  const start: Command[] = wantedState === "Online" ? [{ verb: "group.online", group: name }] : [];
  const plan = await work.rehearse([...first, ...stops, ...deletions, ...converted, ...start]);
  // The commands have the stored secrets, decrypted.
  if (work.dryRun) return { ...work.outcome(name, { plan }), commands: [] };
  const recovery = `muster role show ${quoteWord(name)}`;
  await work.recordOperation({ title: `Convert the containers of role '${name}'`, subject: name, recovery });
  const replaceBy = async (creations: readonly Command[]): Promise<void> => {
    const existing = names.filter((one) => work.state.resourceIdNamed(one) !== undefined);
    // Two containers must never run on the same data, so the first has stopped before the second exists.
    for (const resource of existing) await work.complete({ verb: "resource.offline", resource });
    for (const resource of existing) await work.command({ verb: "resource.delete", resource, force: true });
    for (const command of creations) await work.command(command);
  };
  for (const command of first) await work.command(command);
  work.undo(async () => {
    await replaceBy(original);
    if (first.length > 0) await work.command({ verb: "resource.delete", resource: network, force: true });
    for (const command of start) await work.complete(command);
    return `Role '${name}' has its former container again.`;
  }, `The former container has not returned. See: ${recovery}`);
  await replaceBy(converted);
  for (const command of start) await work.complete(command);
  return work.outcome(name, { message: `Converted role '${name}'.` });
}
