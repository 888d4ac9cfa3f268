import { createState, durableRows } from "../../core/index.ts";
import type { Genesis } from "../../core/index.ts";
import { commands } from "../../model/commands/index.ts";
import { PROTOCOL_VERSION } from "../../model/version.ts";
import { CoreStateMachine } from "./core-state-machine.ts";
import type { Row } from "./state-machine.ts";

/**
 * What the next release carries of this one: its `scripts/build.ts` bundles this file from the commit that
 * `releases.json` records. The next release calls it with its own types, so keep what is here compatible.
 */
export const frozenCore = {
  level: PROTOCOL_VERSION as number,
  genesisRows: (genesis: Genesis): readonly Row[] => durableRows(createState(genesis)),
  machine: (rows: readonly Row[], profileTokenMs: number | null) => new CoreStateMachine(rows, profileTokenMs),
  /** The fields of a command; null = there is no such command. */
  fieldsOf: (verb: string): readonly string[] | null =>
    Object.hasOwn(commands, verb) ? Object.keys(commands[verb as keyof typeof commands].fields) : null,
};

export type FrozenCore = typeof frozenCore;
