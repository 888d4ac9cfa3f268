import type { ChangeEffect, ObjectList, PrivateProperty } from "./definition.ts";

/** The effects of changing a private property (docs/how-to/settings.md). All code reads the declarations here. */

/** The label of each effect, for tables and forms. */
export const CHANGE_EFFECTS: Readonly<Record<ChangeEffect, string>> = {
  live: "at once",
  restart: "at a restart",
  together: "at a restart of all members together",
  data: "locates data",
  fixed: "fixed",
  generated: "generated",
};

/** Users' types and OCF agents that declare nothing read these at each check, or at the stop. */
const LIVE_BY_DEFAULT =
  /^(HealthCheck(Url|Command|Timeout|Delay)|ServedByAddressOnly|CheckLevel|Stop(Timeout|Signal|Command))$/;

/** The declared effect of a change, or the default for a type that is not built in. */
export function changeEffectOf({ name, onChange, live, stored }: PrivateProperty): ChangeEffect {
  return onChange ?? (live === true || stored === true || LIVE_BY_DEFAULT.test(name) ? "live" : "restart");
}

/** Whether a new value takes effect only at the next start of the resource. */
export function needsRestart(property: PrivateProperty): boolean {
  return property.readAtStart === true || !["live", "generated"].includes(changeEffectOf(property));
}

/** The declaration of the objects in a list; undefined = the property holds none. */
export function objectsOf({ items }: PrivateProperty): ObjectList | undefined {
  return typeof items === "object" ? items : undefined;
}

/** Whether the value, or a part of it, locates data. */
export function locatesData(property: PrivateProperty): boolean {
  return (
    property.onChange === "data" || property.hasDataArguments === true || objectsOf(property)?.locators !== undefined
  );
}

/** Whether all members of a role must run with the same value. */
export function isSharedByMembers({ onChange, isShared }: PrivateProperty): boolean {
  return onChange === "together" || isShared === true;
}

/** The effect of a change in a few words, such as "at once; path locates data". */
export function changeLabel(property: PrivateProperty): string {
  const part = property.hasDataArguments ? "%DATA% or a mount" : objectsOf(property)?.locators?.join(" or ");
  const label = CHANGE_EFFECTS[changeEffectOf(property)];
  if (property.readAtStart === "reported") return `${label}, some at a restart`;
  return part === undefined ? label : `${label}; ${part} locates data`;
}
