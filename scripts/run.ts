import { spawnSync } from "node:child_process";

/** `npm run bench -- NAME [OPTION…]` and `npm run soak -- NAME [OPTION…]`. Without a name, they list the names. */

interface Program {
  readonly file: string;
  /** It runs after `npm run build`. */
  readonly needsBuild?: true;
  readonly env?: Readonly<Record<string, string>>;
  readonly nodeOptions?: readonly string[];
}

/** The options with which the service runs, so that the memory figures apply to it. */
const SMALL_HEAP = "--memory-saver-mode --max-semi-space-size=8 --no-opt --no-sparkplug --no-maglev-inlining";
/** The nodes of a lab run the published package instead of the sources. */
const BUILT = { MUSTER_BUILT: "1" };

const PROGRAMS: Readonly<Record<string, Readonly<Record<string, Program>>>> = {
  bench: {
    api: { file: "bench/api.ts" },
    calm: { file: "bench/calm.ts", needsBuild: true, env: BUILT },
    cim: { file: "bench/cim.ts", nodeOptions: ["--expose-gc", ...SMALL_HEAP.split(" ")] },
    compare: { file: "bench/compare.ts", needsBuild: true, env: BUILT },
    console: { file: "bench/console.ts" },
    containers: { file: "bench/containers.ts", needsBuild: true, env: BUILT },
    core: { file: "bench/core.ts", nodeOptions: ["--expose-gc"] },
    database: { file: "bench/database.ts", needsBuild: true },
    failover: { file: "bench/failover.ts", needsBuild: true },
    files: { file: "bench/files.ts", needsBuild: true, env: BUILT },
    "full-node": { file: "bench/full-node.ts", needsBuild: true, env: BUILT },
    import: { file: "bench/import.ts" },
    idle: { file: "bench/idle.ts", needsBuild: true },
    interfaces: { file: "bench/interfaces.ts", needsBuild: true, env: BUILT },
    local: { file: "bench/local.ts" },
    machines: { file: "bench/vms.ts", needsBuild: true, env: BUILT },
    monitor: { file: "bench/monitor.ts", needsBuild: true },
    "move-in": { file: "bench/move-in.ts", needsBuild: true, env: BUILT },
    nlb: { file: "bench/nlb.ts", needsBuild: true },
    backup: { file: "bench/backup.ts", needsBuild: true, env: BUILT },
    "kept-snapshot": { file: "bench/kept-snapshot.ts", needsBuild: true, env: BUILT },
    "backup-catalogue": { file: "bench/backup-catalogue.ts" },
    pool: { file: "bench/pool.ts", needsBuild: true, env: BUILT },
    postgresql: { file: "bench/postgresql.ts", needsBuild: true, env: BUILT },
    "cluster-file": { file: "bench/cluster-file.ts", needsBuild: true, env: BUILT },
    "postgresql-idle": { file: "bench/postgresql-idle.ts", needsBuild: true, env: BUILT },
    "postgresql-upgrade": { file: "bench/postgresql-upgrade.ts", needsBuild: true, env: BUILT },
    scale: { file: "bench/scale.ts", needsBuild: true },
    standby: { file: "bench/standby.ts", needsBuild: true, env: BUILT },
    storage: { file: "bench/storage.ts", needsBuild: true, env: BUILT },
    volumes: { file: "bench/volumes.ts", needsBuild: true, env: BUILT },
  },
  soak: {
    clusters: { file: "test/soak/clusters.ts", needsBuild: true, env: BUILT },
    local: { file: "test/soak/local.ts" },
    nlb: { file: "test/nlb/soak.ts" },
  },
};

const [group = "", name = "", ...args] = process.argv.slice(2);
const programs = new Map(Object.entries(PROGRAMS[group] ?? {}));
const program = programs.get(name);
if (program === undefined) {
  const problem = name === "" ? "" : `There is no '${name}'. `;
  process.stderr.write(`${problem}Run: npm run ${group} -- NAME\nNames: ${[...programs.keys()].join(", ")}\n`);
  process.exit(2);
}

const { file, needsBuild = false, env = {}, nodeOptions = [] } = program;
// The build writes to standard error, so that it does not spoil the output of `--json`.
if (needsBuild && spawnSync(process.execPath, ["scripts/build.ts"], { stdio: [0, 2, 2] }).status !== 0) process.exit(1);
// The program replaces this process, so that it receives Ctrl-C and can clean up.
const command = [process.execPath, "--disable-warning=ExperimentalWarning", ...nodeOptions, file, ...args];
process.execve!(process.execPath, command, { ...process.env, ...env });
