import { toResourceTypeRecord } from "../monitor/resource-type.ts";
import { loadResourceTypes } from "../monitor/type-loader.ts";
import { builtInTypes } from "./index.ts";

/** The process behind {@link import("../monitor/supervisor/describe-types.ts").describeResourceTypes}. */
const { types, problems } = await loadResourceTypes(builtInTypes, process.argv[2] ?? null);
const builtIn = new Set<unknown>(builtInTypes);
const records = [...types.values()].filter((type) => !builtIn.has(type)).map(toResourceTypeRecord);
process.send?.({ records, problems });
