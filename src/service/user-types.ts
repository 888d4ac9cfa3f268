import { existsSync, readdirSync } from "node:fs";
import { describeResourceTypes } from "../core/index.ts";
import { MusterError } from "../model/errors.ts";
import type { ResourceTypeRecord } from "../model/objects.ts";
import { withLimits } from "../model/resource-types.ts";
import type { NodeTypes } from "../model/views.ts";
import { describeResourceTypes as describeModules } from "../monitor/supervisor/describe-types.ts";
import { clusterPaths } from "./directory/cluster-files.ts";
import type { ServiceFacade } from "./facade.ts";

const COMMAND_LIMIT_MS = 60_000;

type Service = Pick<ServiceFacade, "nodeName" | "directory" | "state" | "command">;

/**
 * Makes the resource types of users' modules known to the cluster. What is wrong with a module is reported, and the
 * others are not held up.
 */
export class UserTypes {
  readonly #service: Service;
  readonly #log: (line: string) => void;
  #loaded: NodeTypes | null = null;

  constructor(service: Service, log: (line: string) => void) {
    this.#service = service;
    this.#log = log;
  }

  /** The types in the directory when it was last read; null = not yet. */
  get loaded(): NodeTypes | null {
    return this.#loaded;
  }

  /**
   * Each node reports to the cluster what its directory holds.
   *
   * @param replaces also types that the cluster knows, and that are described in another way here: an old copy of a
   *   module on one node is not to undo the new one of the others
   */
  async register(replaces: boolean): Promise<NodeTypes> {
    const node = this.#service.nodeName;
    const directory = clusterPaths.resourceTypes(this.#service.directory);
    if (!existsSync(directory) || readdirSync(directory).length === 0)
      return (this.#loaded = { node, types: [], problems: [] });
    const { records, problems } = await describeModules(directory);
    const types = records.map(({ name }) => name);
    this.#loaded = { node, types, problems };
    const refused: { file: string; problem: string }[] = [];
    for (const record of records) {
      const known = describeResourceTypes(this.#service.state()).find((type) => type.name === record.name);
      if (known !== undefined && (known.builtIn || !replaces || isSame(known, withLimits(record)))) continue;
      try {
        await this.#service.command({ verb: "type.register", type: record }, COMMAND_LIMIT_MS);
        this.#log(`resource type '${record.name}' was registered`);
      } catch (error) {
        refused.push({ file: record.name, problem: MusterError.from(error).message });
      }
    }
    const all = [...problems, ...refused];
    for (const { file, problem } of all) this.#log(`resource type ${file} is not known to the cluster: ${problem}`);
    return { node, types, problems: all };
  }
}

function isSame(known: ReturnType<typeof describeResourceTypes>[number], record: ResourceTypeRecord): boolean {
  const properties = Object.entries(record.properties).every(
    ([name, value]) => JSON.stringify(known.properties[name]) === JSON.stringify(value),
  );
  return (
    known.description === record.description &&
    properties &&
    JSON.stringify(known.privateProperties) === JSON.stringify(record.privateProperties)
  );
}
