import { describeNodes, levelOf } from "../../core/index.ts";
import type { Pending } from "../../model/commands/declaration.ts";
import type { Command } from "../../model/commands/index.ts";
import { invalid } from "../../model/errors.ts";
import { same } from "../../model/identifiers.ts";
import { LOCAL_DATA_LEVEL } from "../../model/properties/generic-service.ts";
import { DATA_DIRECTORY } from "../../model/properties/references.ts";
import { valuesOf } from "../../model/roles/new-role.ts";
import type { NewRole } from "../../model/roles/new-role.ts";
import { nodeWithData, serviceDirectoriesOf } from "../../model/roles/service-data.ts";
import type { Work } from "./work.ts";

/** The first start of a service copies the data of its node to the role's disk. So it must happen where they are. */

function directoriesToCopy({ state }: Work, role: NewRole): readonly string[] {
  const values = role.part === null ? {} : valuesOf(role, role.part);
  return values[DATA_DIRECTORY] && levelOf(state) >= LOCAL_DATA_LEVEL ? serviceDirectoriesOf(values) : [];
}

function refuseUnknown(role: NewRole, directories: readonly string[], nodes: readonly string[]): void {
  if (nodes.length === 0 || directories.length === 0 || role.force === true) return;
  throw invalid(
    "--unit",
    `${nodes.join(", ")} may have the service's data in ${directories.join(", ")}, and cannot be asked. ` +
      "Try again when every node is up. To take the data of the other nodes, add --force",
  );
}

/** Called before `--fix` stops the service anywhere. The data are measured afterwards, when they are all written. */
export function refuseDataOnDownNodes(work: Work, role: NewRole): void {
  const down = describeNodes(work.state).flatMap(({ name, state }) => (state === "Down" ? name : []));
  refuseUnknown(role, directoriesToCopy(work, role), down);
}

/** @returns null = any node will do */
export async function nodeOfFirstStart(work: Work, role: NewRole): Promise<string | null> {
  const directories = directoriesToCopy(work, role);
  if (directories.length === 0) return null;
  const { rpc, nodeName } = work.facade;
  const answers = await Promise.all(
    describeNodes(work.state).map(async ({ name }) => ({ name, bytes: await rpc.ask(name, "dataBytes", directories) })),
  );
  const silent = answers.flatMap(({ name, bytes }) => (bytes === null ? name : []));
  refuseUnknown(role, directories, silent);
  const sizes = answers.map(({ name, bytes }) => ({ node: name, bytes: bytes ?? 0 }));
  const node = nodeWithData(sizes, [...(role.preferredOwners ?? []), nodeName]);
  if (node !== null) work.step(`Take the data in ${directories.join(", ")} from ${node}`);
  return node;
}

/** Starts the role on `node`, and then moves it to its first preferred owner, if that is another one that is up. */
export async function startWithData(work: Work, role: NewRole, start: Command, node: string | null): Promise<Pending> {
  const preferred = describeNodes(work.state).find(({ name }) => same(name, role.preferredOwners?.[0] ?? ""));
  if (node === null || preferred?.state !== "Up" || preferred.name === node || !work.waits) return work.begin(start);
  await work.complete(start);
  return work.begin({ verb: "group.move", group: role.name, node: preferred.name });
}
