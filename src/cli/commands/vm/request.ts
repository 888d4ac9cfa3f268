import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import type { ClusterClient } from "../../../client/cluster-client.ts";
import type { MachineRequest } from "../../../client/machines.ts";
import { invalid } from "../../../model/errors.ts";
import type { MachineOutcome } from "../../../model/machine-requests.ts";
import { readSize } from "../../../model/sizes.ts";
import { print } from "../../common.ts";
import type { ChangeOptions } from "../../common.ts";
import { talk } from "../../output.ts";

/** Helpers of the `vm` commands: reading their options, and reporting what the cluster did. */

const MIB = 1024 ** 2;

/** Options that take one text. */
export type Given<Name extends string> = ChangeOptions & { readonly force?: boolean } & {
  readonly [Key in Name]?: string;
};

/** Sends the request, and prints its steps and warnings. */
export async function carryOut(
  client: ClusterClient,
  request: MachineRequest,
  options: ChangeOptions,
): Promise<MachineOutcome> {
  const outcome = await client.machine(request, options);
  const { name, steps, warnings } = outcome;
  const lines = steps.map((step) => `${options.dryRun === true ? "To do" : "Done"}: ${step}`);
  print(
    options,
    outcome,
    () => lines.join("\n") || `'${name}' already has these settings.`,
    () => [name],
  );
  for (const warning of warnings) talk(warning);
  if (options.dryRun === true) talk("Nothing was changed.");
  return outcome;
}

/** Bytes. A size without a unit is refused, because 512 could mean bytes or MiB. @throws MusterError */
export function bytesOf(option: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const bytes = /^\d+$/.test(text) ? null : readSize(text);
  if (bytes === null || bytes === 0 || bytes % MIB !== 0)
    throw invalid(option, "give a whole number with a unit, such as 1536M or 20G");
  return bytes;
}

/** The fields for --memory and --processors. @throws MusterError */
export function sizeOf({ memory, processors }: Given<"memory" | "processors">) {
  if (processors !== undefined && !/^\d{1,4}$/.test(processors)) throw invalid("--processors", "give a number");
  const bytes = bytesOf("--memory", memory);
  return { memoryMib: bytes && bytes / MIB, processors: processors === undefined ? undefined : Number(processors) };
}

/** An absolute path; RBD images, URLs and "" stay as they are. */
export function sourceOf<Text extends string | undefined>(text: Text): Text | string {
  return text === undefined || /^($|rbd:|iscsi:)/.test(text) ? text : resolve(text);
}

/** The text of a file on this machine; "-" is the standard input. @throws MusterError naming the option */
export function textOf(option: string, path: string): string {
  try {
    return readFileSync(path === "-" ? 0 : path, "utf8");
  } catch (error) {
    throw invalid(option, (error as Error).message);
  }
}
