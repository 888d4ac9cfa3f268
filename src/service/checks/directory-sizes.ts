import { LINE_SUM, readLineSum } from "../../platform/line-sum.ts";
import { runTool } from "../../platform/run.ts";

const LIMIT_MS = 20_000;
const SUM = String.raw`find -H "$@" -type f -printf '%s\n' | ${LINE_SUM}`;

/** The bytes in all files of these directories, and one for each file. A missing directory has none. */
export async function dataBytesIn(directories: readonly string[]): Promise<number> {
  const paths = directories.filter((path) => path.startsWith("/"));
  if (paths.length === 0) return 0;
  const { code, output } = await runTool("sh", ["-c", SUM, "sh", ...paths], LIMIT_MS);
  const { count, sum } = readLineSum(output);
  // Only a large tree takes that long.
  return code === null ? Number.MAX_SAFE_INTEGER : sum + count;
}
