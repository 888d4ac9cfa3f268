import { optionArgs } from "../../../model/activities.ts";
import type { Command } from "../../../model/commands/index.ts";
import { isFormerContainer } from "../../../model/containers/former.ts";
import { IMAGE } from "../../../model/containers/images.ts";
import { writePort } from "../../../model/containers/ports.ts";
import { containerList, nodeAccessOf, publishedPortsOf } from "../../../model/containers/settings.ts";
import { CONTAINER, CONTAINER_NETWORK } from "../../../model/containers/types.ts";
import { isDataDirectory, readVolumes, VOLUMES } from "../../../model/containers/volumes.ts";
import { invalid, notNow } from "../../../model/errors.ts";
import type { ResourceRecord } from "../../../model/objects.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import type { PropertyBag } from "../../../model/properties/definition.ts";
import { hasClientAddress } from "../../../model/resource-types.ts";
import { convertContainer, networkNameOf, onNodeNetwork } from "../../../model/roles/container-conversion.ts";
import { mountPointOf } from "../../../model/storage/disks.ts";
import { muster } from "../../../model/text/quote.ts";
import type { Work } from "../work.ts";
import { pinImage } from "./images.ts";
import { clausesOf, containerRole, expressionOf, withProviders } from "./role.ts";
import type { ContainerRole } from "./role.ts";
import { keepingSecrets, withoutSecretValues } from "./secrets.ts";
import { refuseLosses } from "./unkept.ts";

/**
 * `role convert`. The data stay where they are, so a container that does not start is converted back. One command
 * replaces each container, so after an interruption the role has all of them, and a repetition converts the rest.
 */

/** Sorts the containers so that each comes after those that it depends on. */
function inStartOrder(containers: readonly ResourceRecord[]): ResourceRecord[] {
  const depthOf = (one: ResourceRecord): number =>
    Math.max(
      0,
      ...containers.filter(({ id }) => one.dependencies.flat().includes(id)).map((other) => 1 + depthOf(other)),
    );
  return containers.toSorted((one, other) => depthOf(one) - depthOf(other));
}

/** The command that replaces a container by one with the name, the owners and the dependencies of this one. */
function replacementOf(work: Work, role: ContainerRole, one: ResourceRecord, more: readonly string[]) {
  const { PersistentState: _state, ...properties } = one.properties;
  return {
    verb: "resource.create",
    name: one.name,
    replaces: one.name,
    start: role.view.wantedState === "Online",
    group: role.view.name,
    type: one.type,
    properties,
    privateProperties: keepingSecrets(work, one, one.privateProperties),
    dependency: expressionOf(withProviders(clausesOf(role, one), more)),
    ...(one.checkpoints && { checkpoints: one.checkpoints }),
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
  const { values, leftOut, problems } = convertContainer(one.privateProperties, image, publish);
  if (problems.length > 0) throw invalid("CommandLine", problems[0]!);
  if (leftOut.length > 0)
    work.warn(`Warning: '${one.name}' loses its ${leftOut.join(" and ")}, which ran on the node.`);
  if (readVolumes(containerList(values, VOLUMES)).some(isDataDirectory))
    work.warn(
      `Warning: '${one.name}' mounts its whole DataDirectory, ` +
        "so Muster cannot keep the node's users out of that directory.",
    );
  if (!isAlone) {
    work.warn(
      "Warning: the containers find each other on the node's network, so they stay there. " +
        "See: muster role update --help",
    );
    return { ...values, ...onNodeNetwork(one.name) };
  }
  const ports = publishedPortsOf(values).map(writePort).join(", ");
  if (ports === "")
    work.warn(`Warning: no port of '${one.name}' is published, so clients cannot reach it. See --publish.`);
  else work.step(`Publish only port ${ports} of '${one.name}'`);
  return values;
}

function reportReplacement(work: Work, { resources }: ContainerRole, name: string, values: PropertyBag): void {
  const access = nodeAccessOf(values, resources.map(mountPointOf));
  work.step(`Replace '${name}' by a ${access.length === 0 ? "confined " : ""}container with the same data`);
  if (access.length > 0) work.warn(`Warning: '${name}' is not confined. It keeps ${access.join(", ")}.`);
}

export async function convertRole(
  work: Work,
  { group, publish = [], acceptLoss = false }: InputOf<"role convert">,
): Promise<ProcedureOutcome> {
  const role = containerRole(work, group);
  const { name, wantedState } = role.view;
  const former = inStartOrder(role.containers.filter(isFormerContainer));
  if (former.length === 0) throw invalid("group", `the containers of role '${name}' are converted already`);
  const dependent = role.resources.find(
    (one) => !former.includes(one) && former.some(({ id }) => one.dependencies.flat().includes(id)),
  );
  if (dependent !== undefined)
    throw notNow(
      `'${dependent.name}' depends on a container, which is replaced.`,
      `Remove that dependency, and set it again afterwards. See: ${muster`resource show ${dependent.name}`}`,
    );
  const present = role.resources.find(({ type }) => type === CONTAINER_NETWORK)?.name;
  const network = present ?? networkNameOf(name, (one) => work.state.resourceIdNamed(one) !== undefined);
  const addresses = role.resources.filter(({ type }) => hasClientAddress(type)).map((one) => [one.name]);
  const isWanted = wantedState === "Online";
  const creation = { name: network, group: name, type: CONTAINER_NETWORK, dependency: expressionOf(addresses) };
  const first: Command[] = present === undefined ? [{ verb: "resource.create", ...creation, start: isWanted }] : [];
  const converted: Command[] = [];
  for (const one of former) {
    const values = await valuesOf(work, one, publish, role.containers.length === 1);
    const privateProperties = keepingSecrets(work, one, values);
    converted.push({ ...replacementOf(work, role, one, [network]), type: CONTAINER, privateProperties });
    reportReplacement(work, role, one.name, values);
  }
  const original = former.toReversed().map((one) => replacementOf(work, role, one, []));
  const stops = former.toReversed().map((one): Command => ({ verb: "resource.offline", resource: one.name }));
  const start: Command[] = isWanted ? [{ verb: "group.online", group: name }] : [];
  const plan = await work.rehearse([...first, ...stops, ...converted, ...start]);
  await refuseLosses(work, name, former, acceptLoss);
  if (work.dryRun) return withoutSecretValues(work.outcome(name, { plan }));
  const options = optionArgs({ publish, "accept-loss": acceptLoss });
  await work.recordOperation({ name: "role convert", subject: name, options });
  const replaceBy = async (replacements: readonly Command[]): Promise<void> => {
    // Two containers must never run on the same data, so the first has stopped before the second exists.
    for (const command of stops) await work.complete(command);
    for (const command of replacements) await work.command(command);
  };
  for (const command of first) await work.command(command);
  work.undo(
    async () => {
      await replaceBy(original);
      if (first.length > 0) await work.command({ verb: "resource.delete", resource: network, force: true });
      for (const command of start) await work.complete(command);
      return `Role '${name}' has its former container again.`;
    },
    `The former container has not returned. See: ${muster`role show ${name}`}`,
  );
  await replaceBy(converted);
  for (const command of start) await work.complete(command);
  return work.outcome(name, { message: `Converted role '${name}'.` });
}
