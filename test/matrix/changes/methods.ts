import { applyEdited, sectionOf } from "./file.ts";
import type { Entry } from "./file.ts";
import type { Role, Scene } from "./scene.ts";

/** The two methods of making a change. Its column has the same checks for both. */

export interface Method {
  /** Of the names of its columns. */
  readonly prefix: string;
  rename(scene: Scene, role: Role, name: string): Promise<void>;
  /** @param settings NAME=VALUE words, with spaces between them */
  set(scene: Scene, role: Role, resource: string, settings: string): Promise<void>;
}

export const BY_COMMAND: Method = {
  prefix: "",
  rename: ({ admin }, role, name) => admin.complete(`${role.kind.noun ?? "role"} rename ${role.name} ${name}`),
  set: ({ admin }, _, resource, settings) => admin.complete(`resource set '${resource}' ${settings}`),
};

/** Where a person would write it: where the export has the present value, or else with the role. */
function write(entry: Entry, resource: string, name: string, text: string): void {
  const value = name === "Environment" ? [text] : name === "Port" ? Number(text) : text;
  const own = entry.resources?.[resource];
  const option = name.toLowerCase();
  if (own?.properties?.[name] !== undefined || own?.["type"] !== undefined)
    own.properties = { ...own.properties, [name]: value };
  else if (option in entry) entry[option] = value;
  else entry.properties = { ...entry.properties, [name]: value };
}

export const BY_FILE: Method = {
  prefix: "file-",
  rename: (scene, role, name) =>
    applyEdited(scene, (file) => {
      // The parts that are named after the role follow it.
      const parts = new RegExp(`(?<=["[])${role.name}(?=-data| [a-z])`, "g");
      Object.assign(file, JSON.parse(JSON.stringify(file).replaceAll(parts, name)));
      const entries = file[sectionOf(role)];
      entries[name] = { ...entries[role.name], "renamed-from": role.name };
      delete entries[role.name];
    }),
  set: (scene, role, resource, settings) =>
    applyEdited(scene, (file) => {
      for (const [, name, text] of settings.matchAll(/(\w+)=(\S+)/g))
        write(file[sectionOf(role)][role.name]!, resource, name!, text!);
    }),
};
