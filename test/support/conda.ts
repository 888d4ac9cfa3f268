import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { isThere } from "../../scripts/testing/packages.ts";

/** Programs that Debian 12 does not package. */

const INSTALL_LIMIT_MS = 600_000;

/** The directory with the programs of a package, once it is installed. */
export function condaPrograms(name: string, version: string): string {
  return `/opt/muster-test/${name}-${version}/bin`;
}

/** Installs a package from conda-forge, unless it is there. @returns why its tests cannot run; false = they can */
export function installFromConda(name: string, version: string): string | false {
  const programs = condaPrograms(name, version);
  if (existsSync(programs)) return false;
  if (!isThere("micromamba")) return `needs micromamba, to install ${name} from conda-forge`;
  const prefix = programs.replace(/\/bin$/, "");
  const args = ["create", "--yes", "--quiet", "--prefix", prefix, "--channel", "conda-forge", `${name}=${version}`];
  const { status, stderr } = spawnSync("micromamba", args, { encoding: "utf8", timeout: INSTALL_LIMIT_MS });
  assert.equal(status, 0, `micromamba ${args.join(" ")}\n${stderr}`);
  return false;
}
