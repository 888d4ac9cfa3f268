import { describeNodes, levelOf } from "../../core/index.ts";
import { LOCAL_DATA_LEVEL } from "../../model/properties/generic-service.ts";
import { DATA_DIRECTORY } from "../../model/properties/references.ts";
import { valuesOf } from "../../model/roles/new-role.ts";
import type { NewRole } from "../../model/roles/new-role.ts";
import { nodeWithData, serviceDirectoriesOf } from "../../model/roles/service-data.ts";
import type { Work } from "./work.ts";

/**
 * The first start of a service copies the data of its node to the role's disk. So it must happen where those data are.
 *
 * @returns null = any node will do
 */
export async function nodeOfFirstStart(
  work: Work,
  role: NewRole,
  preferred: readonly string[],
): Promise<string | null> {
  const values = role.part === null ? {} : valuesOf(role, role.part);
  const directories = values[DATA_DIRECTORY] ? serviceDirectoriesOf(values) : [];
  if (directories.length === 0 || levelOf(work.state) < LOCAL_DATA_LEVEL) return null;
  const { rpc, nodeName } = work.facade;
  const nodes = describeNodes(work.state).filter(({ state }) => state !== "Down");
  const sizes = await Promise.all(
    nodes.map(async ({ name }) => ({ node: name, bytes: (await rpc.ask(name, "dataBytes", directories)) ?? 0 })),
  );
  const node = nodeWithData(sizes, [...preferred, nodeName]);
  if (node !== null) work.step(`Take the data in ${directories.join(", ")} from ${node}`);
  return node;
}
