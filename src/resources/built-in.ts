import { builtInResourceTypes } from "../model/resource-types.ts";
import type { BuiltInResourceType } from "../model/resource-types.ts";

/** The model's record of a built-in type: names, defaults and ranges are written down only there. */
export function builtIn(name: string): BuiltInResourceType & { readonly stopsAllProcesses: boolean } {
  const record = builtInResourceTypes.find((type) => type.name === name);
  if (record === undefined) throw new Error(`the model has no resource type '${name}'`);
  return { ...record, stopsAllProcesses: true };
}
