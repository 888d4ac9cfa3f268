import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs, promisify } from "node:util";
import { createApi } from "../src/api/server.ts";
import { className, operation } from "../test/support/cim-requests.ts";
import { FacadeOfCore } from "../test/unit/api/facade.ts";
import { goal, print, summarize } from "./report.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";

/**
 * How long a management tool waits for a list, and what that costs the node: `npm run bench -- cim [--json] [--trials
 * 10] [--roles 8000]`. It runs with the options of an installed node. The baseline of the same run is the same list as
 * JSON.
 */

const TOKEN = "a-token";
const MIB = 1_048_576;

const { values } = parseArgs({
  options: { json: { type: "boolean" }, trials: { type: "string" }, roles: { type: "string", default: "8000" } },
});
const roles = Number(values.roles);
const trials = Math.min(40, Math.max(3, Number(values.trials ?? 10)));
const run = promisify(execFile);

const facade = new FacadeOfCore();
process.stderr.write(`making ${roles} roles\n`);
for (let number = 0; number < roles; number++) {
  const group = `role-${number}`;
  facade.commit({ verb: "group.create", name: group });
  facade.commit({
    verb: "resource.create",
    name: `${group}-program`,
    group,
    type: "Generic Application",
    privateProperties: { CommandLine: "/srv/program" },
  });
}
const api = await createApi(facade, { token: TOKEN });
const url = await api.listen({ host: "127.0.0.1", port: 0 });
cleanUpAfterExit();
const directory = mkdtempSync(join(tmpdir(), "muster-bench-"));
const request = join(directory, "request.xml");
writeFileSync(request, operation("EnumerateInstances", { ClassName: className("MSCluster_ResourceGroup") }));

/** Highest memory of this process since the last call, MiB. */
function peakMiB(): number {
  const kib = Number(/VmHWM:\s+(\d+)/.exec(readFileSync("/proc/self/status", "utf8"))?.[1]);
  writeFileSync("/proc/self/clear_refs", "5");
  return kib / 1_024;
}

interface Measured {
  readonly ms: number;
  readonly bytes: number;
  readonly extraMiB: number;
}

globalThis.gc?.();
/** Before the first request: what is taken once is kept for the next time, and counts each time. */
const idleMiB = process.memoryUsage().rss / MIB;

async function ask(...args: string[]): Promise<Measured> {
  globalThis.gc?.();
  peakMiB();
  const options = ["--silent", "--user", `x:${TOKEN}`, "--output", "/dev/null", "--write-out"];
  const { stdout } = await run("curl", [...options, "%{time_total} %{size_download}", ...args]);
  const [seconds, bytes] = stdout.split(" ").map(Number);
  return { ms: seconds! * 1_000, bytes: bytes!, extraMiB: Math.max(0, peakMiB() - idleMiB) };
}

const lists: Measured[] = [];
const baselines: Measured[] = [];
for (let trial = 0; trial < trials; trial++) {
  process.stderr.write(`trial ${trial + 1} of ${trials}\n`);
  lists.push(await ask("--data-binary", `@${request}`, `${url}/cimom`));
  baselines.push(await ask("--header", `authorization: Bearer ${TOKEN}`, `${url}/v1/groups`));
}
await api.close();
rmSync(directory, { recursive: true, force: true });

const label = `${roles.toLocaleString("en")} roles`;
const of = (all: readonly Measured[], key: keyof Measured): number[] => all.map((one) => one[key]);
const time = summarize(`${label}: list by CIM-XML`, "ms", of(lists, "ms"));
const memory = summarize(`${label}: more memory while it is made`, "MiB", of(lists, "extraMiB"));
const results = [
  time,
  memory,
  summarize(`${label}: size of the answer`, "MiB", [lists[0]!.bytes / MIB]),
  summarize(`${label}: baseline, the same as JSON`, "ms", of(baselines, "ms")),
  summarize(`${label}: baseline, its memory`, "MiB", of(baselines, "extraMiB")),
];
const goals = [
  goal(`${label}: list by CIM-XML, median, ms`, time.median, "<= 1000"),
  goal(`${label}: more memory, worst, MiB`, Math.max(...of(lists, "extraMiB")), "<= 50"),
];
print("cim", results, goals, values.json ?? false);
