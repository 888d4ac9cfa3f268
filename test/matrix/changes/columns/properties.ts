import assert from "node:assert/strict";
import { parse, stringify } from "yaml";
import { isSharedByMembers, locatesData } from "../../../../src/model/properties/changes.ts";
import type { PropertyValue } from "../../../../src/model/properties/definition.ts";
import { builtInResourceTypes } from "../../../../src/model/resource-types.ts";
import { quoteWord } from "../../../../src/model/text/command-line.ts";
import { sh } from "../../../storage/rounds/commands.ts";
import { commandsIn } from "../../../support/next-lines.ts";
import { Broken, isAccepted, Refused } from "../administrator.ts";
import { checkData, untilServed } from "../checks.ts";
import { HOME } from "../scene.ts";
import type { Change, Kind, Role, Scene } from "../scene.ts";

/** A column for each property that locates data or that members share, from the declarations of the types. */

/** @returns a valid value that differs from the present one, and behind which there are no data */
type OtherValue = (present: PropertyValue, serial: number) => PropertyValue;

const beside: OtherValue = (path, serial) => `${String(path) || "/srv/other"}-${serial}`;

/** Appends to the part of the first item that matches. */
function inFirstItem(part: RegExp): OtherValue {
  return (items, serial) => (items as string[]).map((item, at) => (at > 0 ? item : item.replace(part, `$&-${serial}`)));
}

/** By the name of the property. null = another column changes it. */
export const OTHER_VALUES: Readonly<Record<string, OtherValue | null>> = {
  Port: null,
  Credential: null,
  ServerName: (_, serial) => `server${serial}`,
  CommandLine: (line, serial) => String(line).replaceAll("%DATA%", `%DATA%/other${serial}`),
  Shares: inFirstItem(/path=[\w/-]+/),
  Volumes: inFirstItem(/source=[\w/-]+/),
  Disks: inFirstItem(/source=[\w:/-]+/),
  VirtualDisks: inFirstItem(/^\w+/),
  ServiceDirectories: inFirstItem(/.+/),
  FileSystem: (name) => (name === "xfs" ? "ext4" : "xfs"),
  FileSystemUuid: () => "11111111-2222-4333-8444-555555555555",
  Version: (version) => Number(version) + 1,
  User: () => "nobody",
  DiskId: beside,
  Volume: beside,
  CephFileSystem: (_, serial) => `other${serial}`,
  Directory: beside,
  DataDirectory: beside,
  MountPoint: beside,
  StateDirectory: beside,
};

/** The names of the properties of a type that need a column. */
export function delicatePropertiesOf(type: string): string[] {
  const properties = builtInResourceTypes.find(({ name }) => name === type)?.privateProperties ?? [];
  return properties.filter((one) => locatesData(one) || isSharedByMembers(one)).map(({ name }) => name);
}

interface Property {
  readonly type: string;
  readonly name: string;
}

async function editOf(scene: Scene, role: Role, { type, name }: Property) {
  const resource = await scene.resourceOf(role, type);
  const value = OTHER_VALUES[name]!(resource.privateProperties[name]!, scene.serial());
  assert.notDeepEqual(value, resource.privateProperties[name], `the other value of ${name} is the same`);
  const text = Array.isArray(value) ? value.join(",") : String(value);
  return { resource, value, command: `resource set '${resource.name}' ${quoteWord(`${name}=${text}`)}` };
}

/** By one edited line of the stored form, and then by the command. */
async function changeWhileRunning(scene: Scene, role: Role, property: Property): Promise<void> {
  const { resource, value, command } = await editOf(scene, role, property);
  const document = parse(await scene.admin.run("cluster export --stored"));
  const entry = document.roles[resource.group].resources[resource.name];
  entry.properties = { ...entry.properties, [property.name]: value };
  await sh(scene.host(HOME), "cat > /run/edited.yaml", { input: stringify(document) });
  const isApplied = await isAccepted(scene.admin.complete("cluster apply /run/edited.yaml --restart"));
  const isSet = await isAccepted(scene.admin.complete(command));
  if (!isApplied && !isSet) throw new Refused(command);
}

/** A role that is stopped has the same data. */
async function changeWhileStopped(scene: Scene, role: Role, properties: readonly Property[]): Promise<void> {
  await scene.admin.run(`role stop ${role.name}`);
  try {
    await scene.compareViews();
    for (const property of properties) await isAccepted(scene.admin.run((await editOf(scene, role, property)).command));
  } finally {
    await scene.admin.run(`role start ${role.name}`);
  }
}

/** Does what the refusal advises: to another place, and back. */
export const MOVE_DATA: Change = {
  name: "move-data",
  group: "settings",
  restarts: "role",
  appliesTo: (kind) => kind.movable !== undefined,
  async run(scene, role) {
    const { hasMembers, movable = "" } = role.kind;
    const { name, privateProperties } = await scene.resourceOf(role);
    const move = async (from: string, to: string): Promise<void> => {
      const { text } = await scene.admin.try(`resource set '${name}' ${movable}=${to}`);
      const [stop, set] = commandsIn(text).map((command) => command.replace("muster ", ""));
      if (set === undefined) throw new Broken("advice", `it names no way to move the data: ${text}`);
      await scene.admin.run(stop!);
      if (!hasMembers)
        await scene.admin.run(`resource start '${(await scene.resourceOf(role, "Physical Disk")).name}'`);
      for (const host of scene.runningHosts) await sh(host, `[ ! -d ${from} ] || mv -T ${from} ${to}`);
      await scene.admin.run(set);
      await scene.admin.run(`role start ${role.name}`);
      await untilServed([role]);
      await checkData([role]);
    };
    const home = String(privateProperties[movable]);
    await move(home, `${home}-moved`);
    await move(`${home}-moved`, home);
  },
};

export function propertyChangesOf({ types, unusedProperties = [] }: Kind): Change[] {
  const properties = types
    .flatMap((type) => delicatePropertiesOf(type).map((name) => ({ type, name })))
    .filter(({ name }) => OTHER_VALUES[name] !== null && !unusedProperties.includes(name));
  const common = { group: "settings", restarts: "storage" } as const;
  const nameOf = ({ type, name }: Property): string =>
    properties.filter((other) => other.name === name).length > 1 ? `${type.replaceAll(" ", "")}.${name}` : name;
  return [
    ...properties.map((property): Change => ({
      ...common,
      name: `set-${nameOf(property)}`,
      mayBeRefused: true,
      run: (scene, role) => changeWhileRunning(scene, role, property),
    })),
    { ...common, name: "set-while-stopped", run: (scene, role) => changeWhileStopped(scene, role, properties) },
  ];
}
