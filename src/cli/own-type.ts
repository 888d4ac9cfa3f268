import { resolve } from "node:path";
import type { FieldsOf } from "../model/commands/index.ts";
import { isPair, namedCommands } from "../model/commands/syntax.ts";
import { invalid } from "../model/errors.ts";
import type { ResourceTypeRecord } from "../model/objects.ts";
import { withLimits } from "../model/resource-types.ts";
import { commandsFor } from "./declared.ts";
import { reasonOf } from "./files.ts";

/** Resource types from a local module that no cluster has loaded yet. */

export interface OwnType {
  readonly record: ResourceTypeRecord;
  /** The whole path of the module. */
  readonly module: string;
}

/** @param option names it in errors @throws MusterError with what is wrong with the module */
export async function loadOwnType(file: string, option: string): Promise<OwnType> {
  const { loadModule } = await import("../monitor/type-loader.ts");
  const module = resolve(file);
  const record = await loadModule(module).catch((error: unknown) => {
    throw invalid(option, `${file}: ${reasonOf(error)}`);
  });
  return { record, module };
}

const create = namedCommands.get("resource create")!;

/** NAME=VALUE for a resource that has no name yet. @throws MusterError for what the type does not know */
export function valuesFor(
  record: ResourceTypeRecord,
  args: readonly string[],
): Pick<FieldsOf<"resource create">, "properties" | "privateProperties"> {
  const other = args.find((word) => !isPair(word));
  if (other !== undefined) throw invalid(other, "write properties as NAME=VALUE; it needs no name");
  const fields = { role: "trial", type: record.name };
  const types = { privateProperties: () => withLimits(record).privateProperties, typeOf: () => record.name };
  const [read] = commandsFor(create, ["trial", ...args], fields, types) as unknown as FieldsOf<"resource create">[];
  return read!;
}
