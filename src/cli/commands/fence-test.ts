import type { Command as Program } from "commander";
import type { FenceTest } from "../../model/fence-test.ts";
import { changing, print, timeoutMs } from "../common.ts";
import type { ChangeOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { table } from "../output.ts";

const NOT_PROVEN_EXIT_CODE = 1;
/** Each node takes the disk twice, and a storage may need a minute for that. */
const LIMIT_MIN_MS = 600_000;

/** `muster disk fence-test`. */
export function fenceTestCommand(disk: Program): void {
  changing(disk.command("fence-test").argument("<name>"))
    .description("Prove on an offline disk that the storage refuses the writes of a fenced node; changes no data")
    .action(async (name: string, options: ChangeOptions) => {
      const dryRun = options.dryRun === true;
      const request = { query: { dryRun: String(dryRun) }, timeoutMs: Math.max(timeoutMs(options), LIMIT_MIN_MS) };
      const client = await connect(options);
      const test = await client.send<FenceTest>("POST", `/v1/disks/${encodeURIComponent(name)}/fence-test`, request);
      print(options, test, () => textOf(test));
      if (!dryRun && !test.isProven) process.exitCode = NOT_PROVEN_EXIT_CODE;
    });
}

function textOf({ trials, summary }: FenceTest): string {
  const rows = trials.map(({ fenced, by, outcome, detail }) => [fenced, by, outcome, detail]);
  return rows.length === 0 ? summary : `${table(["NODE", "FENCED BY", "ITS WRITE", "DETAIL"], rows)}\n\n${summary}`;
}
