import { describeResource, keptProperties } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { Command } from "../../model/commands/index.ts";
import { bagsOf } from "../../model/commands/secrets.ts";
import { invalid } from "../../model/errors.ts";
import { splitKey } from "../../model/properties/lists.ts";
import { hasPassword } from "../../model/secrets.ts";

/** Free text for other programs. Muster reads it too, so it is stored in clear text and shown to every reader. */
const OPEN_OPTIONS = ["KernelArguments", "MountOptions", "Options", "SambaOptions", "ScoreCommand"];

/** These refer to a secret that is kept elsewhere: one of Podman, or a variable. */
const REFERENCE = /^--secret=|\$\{?[A-Z_]{2}/;

/** The first of those properties to which the command gives a new password, as the command spells it. */
export function optionWithPassword(state: ClusterState, command: Command): string | undefined {
  const { table, kept } = keptProperties(state, command);
  for (const [key, value] of bagsOf(command).flatMap((bag) => Object.entries(bag))) {
    const name = OPEN_OPTIONS.find((one) => one.toLowerCase() === splitKey(key).name.toLowerCase());
    // A user's type may have a property of the same name, which is encrypted.
    if (name === undefined || key.endsWith("-") || table.some((one) => one.name === name && one.secret)) continue;
    const texts = [value].flat().map(String);
    const found = texts.filter((text) => hasPassword(text) && !REFERENCE.test(text));
    if (found.length === 0) continue;
    const common = command.verb === "resource.set" ? describeResource(state, command.resource).properties : {};
    const stored = [kept[name] ?? common[name]].flat();
    if (found.some((text) => !stored.includes(text))) return key;
  }
  return undefined;
}

/** A restore forces it. @throws MusterError MUSTER_INVALID_ARGUMENT, which does not quote the value */
export function refuseOpenPasswords(state: ClusterState, command: Command): void {
  const key = "force" in command && command.force === true ? undefined : optionWithPassword(state, command);
  if (key !== undefined)
    throw invalid(
      splitKey(key).name,
      "it has a password, and all readers and exports would show it. Keep the password in a file, or in Environment",
    );
}
