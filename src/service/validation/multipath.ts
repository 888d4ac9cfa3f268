import { readdir, readFile } from "node:fs/promises";
import { runTool } from "../../platform/run.ts";

const LIMIT_MS = 5_000;
/** The methods of multipath.conf(5), "Shaky paths detection". multipathd prints some values in quotes. */
const DETECTIONS = [
  /^\s*(san_path_err_threshold|marginal_path_double_failed_time|delay_watch_checks)\s+"?[1-9]/m,
  /^\s*marginal_pathgroups\s+"?fpin/m,
];

/** @param configuration as `multipathd show config local` prints it */
export function detectsMarginalPaths(configuration: string): boolean {
  return DETECTIONS.some((pattern) => pattern.test(configuration));
}

/**
 * The multipath devices, unless multipathd looks for paths that keep failing.
 *
 * @throws Error if multipathd does not answer
 */
export async function unwatchedMultipathDisks(): Promise<string[]> {
  const disks: string[] = [];
  for (const name of await readdir("/sys/block").catch(() => [])) {
    const read = (file: string): Promise<string> => readFile(`/sys/block/${name}/dm/${file}`, "utf8").catch(() => "");
    if ((await read("uuid")).startsWith("mpath-")) disks.push(`/dev/mapper/${(await read("name")).trim()}`);
  }
  if (disks.length === 0) return [];
  const { code, output } = await runTool("multipathd", ["show", "config", "local"], LIMIT_MS);
  if (code !== 0) throw new Error("multipathd does not answer");
  return detectsMarginalPaths(output) ? [] : disks;
}
