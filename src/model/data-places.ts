import { IMAGE_REFERENCE } from "./containers/former.ts";
import { parseCommandLine } from "./parsing/command-line.ts";
import { objectsOf } from "./properties/changes.ts";
import type { ObjectList, PrivateProperty, PropertyValue } from "./properties/definition.ts";
import { readObjects } from "./properties/list-objects.ts";
import type { ListObject } from "./properties/list-objects.ts";
import { DATA_REFERENCE } from "./properties/references.ts";
import { HIDDEN, isSealed } from "./secrets.ts";

/** Which changes of a property separate a resource from its data. */

/**
 * The place of data that the new value no longer leads to, such as "/srv/hr (share hr)"; null = there is none. A first
 * value leaves nothing behind, and removing an object is not a change of its place, unless its list declares that.
 */
export function placeLeftBy(property: PrivateProperty, before: PropertyValue, after: PropertyValue): string | null {
  const list = objectsOf(property);
  if (list?.locators !== undefined) {
    const wanted = readObjects(property.name, list, itemsOf(after));
    for (const now of readObjects(property.name, list, itemsOf(before))) {
      const then = wanted.find((one) => identityOf(list, one) === identityOf(list, now));
      const replacement = then ?? (list.isRemovalAMove ? { ...now, values: {} } : undefined);
      const [key] = replacement === undefined ? [] : changedLocators(list, now, replacement);
      if (key !== undefined) return `${valueOf(now, key)} (${list.noun} ${now.name})`;
    }
  }
  if (property.hasDataArguments === true) return argumentLeftBy(String(before), String(after));
  if (property.onChange !== "data") return null;
  const left = itemsOf(before).find((place) => place !== "" && !itemsOf(after).includes(place));
  if (left === undefined) return null;
  return left.startsWith("/") ? left : `${property.name}=${left}`;
}

/** The keys that locate the data of an object, and differ in its other version. */
export function changedLocators({ locators = [], removable }: ObjectList, now: ListObject, then: ListObject): string[] {
  if (Object.entries(now.values).some((pair) => pair.join("=") === removable)) return [];
  return locators.filter((key) => valueOf(now, key) !== "" && valueOf(now, key) !== valueOf(then, key));
}

function identityOf({ identity }: ObjectList, { key, values }: ListObject): string {
  return values[identity ?? ""] ?? key;
}

function valueOf({ name, values }: ListObject, key: string): string {
  return key === "name" ? name : (values[key] ?? "");
}

function itemsOf(value: PropertyValue): string[] {
  return [value].flat().map(String);
}

/** A command line that is secret cannot be compared. */
function argumentLeftBy(before: string, after: string): string | null {
  if ([before, after].some((line) => line === HIDDEN || isSealed(line))) return null;
  const placesOf = before.includes(IMAGE_REFERENCE) ? mountsOf : dataPathsOf;
  // A path can occur twice, as that of the data and that of a socket.
  const count = (line: string, place: string): number => placesOf(line).filter((one) => one === place).length;
  return placesOf(before).find((place) => count(after, place) < count(before, place)) ?? null;
}

/** %DATA% and the paths below it, as often as they occur. */
function dataPathsOf(line: string): string[] {
  const paths = line.replaceAll(/["']/g, "").match(new RegExp(`${DATA_REFERENCE}[^\\s:,;]*`, "g")) ?? [];
  return paths.map((path) => path.replace(/\/$/, ""));
}

/** The writable mounts of a container, each as SOURCE:TARGET. */
function mountsOf(line: string): string[] {
  if (!line.includes(IMAGE_REFERENCE)) return [];
  const all = parseCommandLine(line, "CommandLine");
  const args = all.slice(0, all.indexOf(IMAGE_REFERENCE)).flatMap((one) => one.split(/(?<=^--volume|^--mount|^-v)=/));
  return args.flatMap((option, at) => {
    if (!["--volume", "-v", "--mount"].includes(option)) return [];
    const value = args[at + 1] ?? "";
    const ends = option === "--mount" ? MOUNT_ENDS.map((end) => end.exec(value)?.[1]) : value.split(":");
    const isReadOnly = /[:,](ro|readonly)(=true)?(,|$)/.test(value);
    return isReadOnly || !ends[0] || !ends[1] ? [] : [`${ends[0]}:${ends[1]}`];
  });
}

const MOUNT_ENDS = [/(?:^|,)(?:src|source)=([^,]*)/, /(?:^|,)(?:dst|destination|target)=([^,]*)/];
