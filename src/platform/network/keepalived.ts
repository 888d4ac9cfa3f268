import { glob, readFile } from "node:fs/promises";
import { oneForm } from "../../model/networks/addresses.ts";
import { hasEnded, readProcesses, readProcessName } from "../process-table.ts";

/** A keepalived whose tracked script fails is silent, and takes its addresses when that succeeds again. */

const DEFAULT_FILES = "/etc/keepalived/**/*.conf";

/** The first of these addresses that the configuration of a running keepalived names; null = none. */
export async function wantedByKeepalived(addresses: readonly string[]): Promise<string | null> {
  const daemons = readProcesses().filter((one) => !hasEnded(one) && readProcessName(one.processId) === "keepalived");
  if (daemons.length === 0) return null;
  const named = await Promise.all(daemons.map(({ processId }) => configurationOf(processId)));
  const defaults = named.includes(null) ? await Array.fromAsync(glob(DEFAULT_FILES)) : [];
  const texts = await Promise.all([...named.filter((one) => one !== null), ...defaults].map(textOf));
  const mentioned = texts.flatMap((text) => text.replaceAll(/[#!].*/g, "").match(/[\da-f.:]{3,}/gi) ?? []).map(oneForm);
  return addresses.find((address) => mentioned.includes(oneForm(address))) ?? null;
}

/** null = it reads the default file. */
async function configurationOf(processId: number): Promise<string | null> {
  const args = await textOf(`/proc/${processId}/cmdline`);
  return /\0(?:-[a-zA-Z]*f\0?|--use-file[=\0])([^\0]+)/.exec(args)?.[1] ?? null;
}

function textOf(path: string): Promise<string> {
  return readFile(path, "latin1").catch(() => "");
}
