import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { Broken } from "./administrator.ts";
import type { Role, Scene, Section } from "./scene.ts";

/** The cluster file, as an administrator exports, edits and applies it. */

export interface Entry {
  [key: string]: unknown;
  properties?: Record<string, unknown>;
  resources?: Record<string, Entry>;
}

export type File = Record<Section, Record<string, Entry>>;

export const sectionOf = ({ kind }: Role): Section => (kind.noun === "vm" ? "vms" : "roles");

/** @returns the path of the export, in a new directory that outlasts the nodes */
export async function exportFile(scene: Scene): Promise<string> {
  const directory = join(scene.site.shared, `file${scene.serial()}`);
  mkdirSync(directory);
  const path = join(directory, "cluster.yaml");
  await scene.admin.run(`cluster export ${path}`);
  scene.admin.transcript.push(readFileSync(path, "utf8"));
  await checkNoDifference(scene, path);
  return path;
}

export async function checkNoDifference({ admin }: Scene, path: string): Promise<void> {
  const { code, text } = await admin.try(`cluster diff ${path} --delete`);
  if (code !== 0) throw new Broken("effect", `the cluster differs from its file: ${text}`);
}

export async function applyEdited(scene: Scene, edit: (file: File) => void): Promise<void> {
  const path = await exportFile(scene);
  const file = parse(readFileSync(path, "utf8")) as File;
  edit(file);
  writeFileSync(path, stringify(file));
  await scene.admin.complete(`cluster apply ${path} --restart`);
  await checkNoDifference(scene, path);
}
