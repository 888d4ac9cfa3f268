import { glob, readFile } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { oneForm } from "../../model/networks/addresses.ts";
import { hasEnded, readProcesses, readProcessName } from "../process-table.ts";

/** A keepalived whose tracked script fails is silent, and takes its addresses when that succeeds again. */

const DEFAULT_FILES = "/etc/keepalived/**/*.conf";

/** The first of these addresses that the configuration of a running keepalived names; null = none. */
export async function wantedByKeepalived(addresses: readonly string[]): Promise<string | null> {
  const daemons = readProcesses().filter((one) => !hasEnded(one) && readProcessName(one.processId) === "keepalived");
  if (daemons.length === 0) return null;
  const named = await Promise.all(daemons.map(({ processId }) => configurationOf(processId)));
  const mentioned = await addressesMentionedIn(named.map((file) => file ?? DEFAULT_FILES));
  return addresses.find((address) => mentioned.has(oneForm(address))) ?? null;
}

/** It parses nothing, so that an address also counts in a variable, or in a file that has a mistake by now. */
export async function addressesMentionedIn(patterns: readonly string[]): Promise<Set<string>> {
  const files = new Set(await Array.fromAsync(glob(patterns)));
  const mentioned = new Set<string>();
  for (const file of files) {
    const text = (await textOf(file)).replaceAll(/[#!].*/g, "");
    for (const [word] of text.matchAll(/[\da-f.:]{3,}/gi)) mentioned.add(oneForm(word));
    for (const [, pattern] of text.matchAll(/\binclude[a-z]?[ \t]+"?([^\s"]+)/g))
      for await (const included of glob(resolve(dirname(file), pattern!))) files.add(included);
  }
  return mentioned;
}

/** null = it reads the default file. */
async function configurationOf(processId: number): Promise<string | null> {
  const args = await textOf(`/proc/${processId}/cmdline`);
  return /\0(?:-[a-zA-Z]*f\0?|--use-file[=\0])([^\0]+)/.exec(args)?.[1] ?? null;
}

function textOf(path: string): Promise<string> {
  return readFile(path, "latin1").catch(() => "");
}
