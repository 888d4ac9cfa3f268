import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import type { PackageUpdate } from "../../model/updates/tasks.ts";
import { kernelBytes, kernelOf } from "./kernel.ts";
import { checkReplaceable, checkSpace, trustedPath } from "./permissions.ts";
import type { Context, Plugin } from "./plugin.ts";

/** The plug-ins `apt`, `dnf` and `folder`, written once for both package managers. */

/** The packages to install. */
export type Selection =
  | { readonly kind: "all" }
  | { readonly kind: "names"; readonly names: readonly string[] }
  | { readonly kind: "files"; readonly files: readonly PackageFile[] };

export interface PackageFile {
  readonly path: string;
  readonly name: string;
  readonly version: string;
}

export interface Plan {
  readonly updates: readonly PackageUpdate[];
  /** Bytes by directory. */
  readonly space: Readonly<Record<string, number>>;
}

export interface PackageManager {
  readonly extension: ".deb" | ".rpm";
  /** Throws if a policy forbids installing. Waits for other package managers. */
  checkPolicy(): Promise<void>;
  /** Throws if an installation was interrupted. */
  checkComplete(): Promise<void>;
  /** Repairs an interrupted installation as far as it can; `install` does the rest. @returns the affected packages */
  repair(): Promise<readonly string[]>;
  /** Throws if any repository is unreachable. */
  refresh(): Promise<void>;
  /** The versions of each completely installed package, oldest first. */
  installed(): Promise<ReadonlyMap<string, readonly string[]>>;
  plan(selection: Selection): Promise<Plan>;
  download(selection: Selection): Promise<void>;
  install(selection: Selection): Promise<void>;
  filesOf(names: readonly string[]): Promise<string[]>;
  describe(path: string): Promise<PackageFile>;
  isNewer(version: string, than: string): Promise<boolean>;
}

/** Updates from the node's repositories. @param argument names with commas between; null = all packages */
export function repositoryPlugin(manager: PackageManager, argument: string | null): Plugin {
  return packagePlugin(manager, async (isPreview) => {
    await manager.refresh();
    if (argument === null) return { kind: "all" };
    const names = argument.split(",").map((name) => name.trim());
    const invalid = names.find((name) => !/^\w[\w.+:-]*$/.test(name));
    if (invalid !== undefined) throw new Error(`'${invalid}' is not the name of a package.`);
    const installed = await manager.installed();
    // A mistyped name must not look like "up to date". An installation may find a package incomplete, and repairs it.
    const absent = names.find((name) => isPreview && !installed.has(name));
    if (absent !== undefined) throw new Error(`The package ${absent} is not installed, so it cannot be updated.`);
    return { kind: "names", names: names.filter((name) => installed.has(name)) };
  });
}

/** Installs the files in a folder, and in its subfolder for this node, that are newer than the installed package. */
export function folderPlugin(context: Context, manager: PackageManager, folder: string): Plugin {
  return packagePlugin(manager, async () => {
    const installed = await manager.installed();
    const newest = new Map<string, PackageFile>();
    for (const path of packageFiles(context, folder, manager.extension)) {
      const file = await manager.describe(path);
      const known = newest.get(file.name)?.version ?? installed.get(file.name)?.at(-1);
      if (known === undefined || (await manager.isNewer(file.version, known))) newest.set(file.name, file);
    }
    return { kind: "files", files: [...newest.values()] };
  });
}

function packageFiles(context: Context, folder: string, extension: string): string[] {
  if (!statSync(trustedPath(folder)).isDirectory()) throw new Error(`${folder} is not a folder.`);
  const own = join(folder, context.nodeName);
  const paths = [folder, ...(existsSync(own) ? [own] : [])]
    .map(trustedPath)
    .flatMap((directory) => readdirSync(directory).map((name) => join(directory, name)));
  if (paths.some((path) => /\.(deb|rpm)$/.test(path) && !path.endsWith(extension)))
    context.warn(`Only the ${extension} files in ${folder} are installed on this node.`);
  const chosen = paths.filter((path) => path.endsWith(extension)).sort();
  for (const path of chosen) trustedPath(path);
  return chosen;
}

function packagePlugin(manager: PackageManager, select: (isPreview: boolean) => Promise<Selection>): Plugin {
  const prepare = async (
    isPreview: boolean,
  ): Promise<{ selection: Selection; updates: readonly PackageUpdate[]; files: string[] }> => {
    const selection = await select(isPreview);
    const { updates, space } = await manager.plan(selection);
    if (updates.length === 0) return { selection, updates, files: [] };
    checkSpace(updates.some((update) => kernelOf(update) !== null) ? { ...space, "/boot": kernelBytes() } : space);
    const files = await manager.filesOf(updates.filter(({ from }) => from !== null).map(({ name }) => name));
    checkReplaceable(files);
    return { selection, updates, files };
  };
  const preview = async (): ReturnType<typeof prepare> => {
    await manager.checkPolicy();
    await manager.checkComplete();
    return prepare(true);
  };
  return {
    scan: preview,
    async download() {
      const { selection, updates } = await preview();
      if (updates.length > 0) await manager.download(selection);
    },
    async install() {
      await manager.checkPolicy();
      const before = await manager.installed();
      const repaired = await manager.repair();
      const { selection, updates: planned } = await prepare(false);
      if (planned.length > 0 || repaired.length > 0) await manager.install(selection);
      await manager.checkComplete();
      const after = await manager.installed();
      checkInstalled(planned, after);
      const updates = [...after].flatMap(([name, versions]) => {
        const to = versions.findLast((version) => !before.get(name)?.includes(version));
        const from = planned.find((update) => update.name === name)?.from ?? before.get(name)?.at(-1) ?? null;
        return to === undefined ? [] : [{ name, from, to }];
      });
      return { updates, files: await manager.filesOf(updates.map(({ name }) => name)) };
    },
  };
}

function checkInstalled(planned: readonly PackageUpdate[], installed: ReadonlyMap<string, readonly string[]>): void {
  const missing = planned.find(({ name, to }) => !installed.get(name)?.includes(to));
  if (missing === undefined) return;
  const found = installed.get(missing.name)?.at(-1) ?? "none";
  throw new Error(
    `The package manager reported success, but ${missing.name} ${missing.to} is not installed (found: ${found}).`,
  );
}

/** Whether there is nothing to ask the package manager for. */
export function isEmpty(selection: Selection): boolean {
  return selection.kind !== "all" && (selection.kind === "names" ? selection.names : selection.files).length === 0;
}
