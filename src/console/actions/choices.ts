import type { NodeInventory } from "../../model/node-inventory.ts";
import { unusedDisks, whyUnavailable } from "../../model/storage/disk-choice.ts";
import type { DisksOfNode } from "../../model/storage/disks.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import type { Input, Option, Request } from "./action.ts";
import { namesIn, nodeNames, optionsOf, roleNames } from "./inputs.ts";
import { SLOW } from "./steps.ts";

/** Whatever the cluster can list is chosen, not typed. These lists complete the inputs that have none of their own. */

interface Source {
  readonly read: (request: Request) => Promise<readonly Option[]>;
  /** "select" = one of them. "names" = several. "text" = one of them, or something that the cluster does not know. */
  readonly control: "select" | "names" | "text";
}

const one = (read: Source["read"]): Source => ({ read, control: "select" });
const several = (read: Source["read"]): Source => ({ read, control: "names" });
const suggested = (read: Source["read"]): Source => ({ read, control: "text" });

const listed =
  (query: "pool list" | "volume list" | "network list" | "site list" | "replica list"): Source["read"] =>
  async ({ api }) =>
    namesIn(await api.ask(query));
const nodes: Source["read"] = ({ api }) => nodeNames(api);
const onNode =
  (what: keyof NodeInventory): Source["read"] =>
  async ({ api }) =>
    optionsOf((await api.call<NodeInventory>("GET", "/node-inventory"))[what]);

async function emptyDisks({ api }: Request): Promise<Option[]> {
  const seen = await api.call<readonly DisksOfNode[]>("POST", "/devices/scan", SLOW);
  return unusedDisks(seen, await api.ask("disk list"))
    .filter((disk) => whyUnavailable(disk) === null && disk.sightings[0]!.content.kind === "empty")
    .map(({ id, sightings }) => ({ value: id, label: `${id} (${roundedSize(sightings[0]!.sizeBytes)})` }));
}

async function siblings({ api, subject, values }: Request): Promise<Option[]> {
  const all = await api.ask("resource list");
  const role = values["role"] ?? all.find(({ name }) => name === subject)?.group;
  return namesIn(all.filter(({ name, group }) => group === role && name !== subject));
}

const poolOf = ({ api, subject }: Request) => api.ask("pool show", subject);

/** By the name of the property. */
const PROPERTIES: Readonly<Record<string, Source>> = {
  PreferredSite: one(listed("site list")),
  SiteAwareUpdatingOrder: several(listed("site list")),
  NodeOrder: several(nodes),
  AsynchronousReplicas: several(nodes),
  LowerQuorumPriorityNodeID: one(async ({ api }) => [
    { value: "0", label: "None" },
    ...(await api.ask("node list")).map(({ id, name }) => ({ value: String(id), label: name })),
  ]),
  MigrationNetwork: several(listed("network list")),
  Network: suggested(listed("network list")),
  Volume: one(listed("volume list")),
  ReadsFrom: one(listed("replica list")),
  ServiceName: suggested(onNode("units")),
  User: suggested(onNode("users")),
  FenceAgent: suggested(onNode("fenceAgents")),
  Device: suggested(emptyDisks),
};

/** By the action and the option, or by the option alone. */
const OPTIONS: Readonly<Record<string, Source>> = {
  pool: one(listed("pool list")),
  volume: one(listed("volume list")),
  nodes: several(nodes),
  login: suggested(onNode("users")),
  needs: several(siblings),
  "role create: unit": suggested(onNode("units")),
  "replica add: role": one(listed("replica list")),
  "cluster restore: role": suggested(({ api }) => roleNames(api)),
  "disk create: network": several(listed("network list")),
  "volume add: network": several(listed("network list")),
  "disk snapshot delete: snapshot": one(async ({ api, subject }) => namesIn(await api.ask("disk snapshots", subject))),
  "pool erase: volume": suggested(async (request) =>
    optionsOf((await poolOf(request)).unusedVolumes.map(({ volume }) => volume)),
  ),
  "pool remove-device: device": suggested(async (request) =>
    optionsOf(
      (await poolOf(request)).members.flatMap(({ node, devices }) => [
        node,
        ...devices.flatMap(({ path }) => (path === null ? [] : `${node}:${path}`)),
      ]),
    ),
  ),
};

/** A list that cannot be read leaves its field as a text, so that the form still works. */
export function withChoices(action: string, inputs: readonly Input[], request: Request): Promise<Input[]> {
  return Promise.all(
    inputs.map(async (input) => {
      const { name, property, options, control } = input;
      const source = property === undefined ? (OPTIONS[`${action}: ${name}`] ?? OPTIONS[name]) : PROPERTIES[name];
      const isOpen = options === undefined && control !== "hidden" && control !== "flag";
      const found = isOpen ? await source?.read(request).catch(() => undefined) : undefined;
      if (found === undefined || found.length === 0) return input;
      // An expression is not a list of names.
      if (name === "needs") return { ...input, options: found, control: "text" };
      const mayBeCleared = property !== undefined && property.default === "" && property.required !== true;
      const all = mayBeCleared && source!.control === "select" ? [{ value: "", label: "None" }, ...found] : found;
      return { ...input, options: all, control: control === "lines" ? control : source!.control };
    }),
  );
}
