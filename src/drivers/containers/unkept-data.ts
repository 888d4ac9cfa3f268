import { isAtOrBelow } from "../../model/storage/places.ts";
import { runTool } from "../../platform/run.ts";

/** Finds data that a container has written outside its volumes. */

export interface WrittenFile {
  /** In the container. */
  readonly path: string;
  readonly bytes: number;
  /** Its image declares a volume there. */
  readonly isDeclared?: boolean;
}

/** What package managers install, and their own databases. */
const SYSTEM = new RegExp(
  "^/(bin|boot|dev|etc/ld\\.so\\.cache|lib|lib64|run|sbin|usr/(bin|include|libexec|sbin)|" +
    "var/(cache/(apt|dnf|libdnf5|man|yum)|lib/(apk|apt|dbus|dpkg|rpm|systemd|ucf)|lock|run))(/|$)",
);
/** Caches, logs and temporary files. */
const TRANSIENT = /\/(\.?cache|__pycache__|logs?|te?mp|\.npm)\/|\.(log|pid|pyc|tmp)$/i;
/** Package managers install there too, but some servers have their home there, as Elasticsearch and UniFi do. */
const INSTALLED = /^\/usr\/(lib|share)\//;
const DATA_IN_HOME = /^\/usr\/(lib\/[^/]+|share\/.+)\/(data|databases?|db|storage|uploads?)\//;
/** A database matters while it is still small, and wherever it is: Kafka and ZooKeeper default to /tmp. */
const DATABASE = new RegExp(
  [
    /\.(db|db3|sqlite3?|duckdb|rdb|aof|mdb|ibd|ldb|sst|tlog|wal)$|\.(db|db3|sqlite3?)-wal$/,
    /\/(PG_VERSION|ibdata1|WiredTiger|MANIFEST-\d{6}|segments_[\da-z]+)$/,
    // Write-ahead logs: by their directory, and those of PostgreSQL, MySQL, MongoDB and Berkeley DB by their names.
    /\/(pg_)?wal\/|\/([\dA-F]{24}|ib_logfile\d+|#ib_redo\d+|(WiredTigerLog|log)\.\d{10})$|bin(log)?\.\d{6}$/,
    // Kafka, LevelDB and RocksDB, Cassandra, ActiveMQ, ZooKeeper. A date has neither 20 digits nor a leading zero.
    /\/(\d{20}|0\d{5}|CommitLog-[\d-]+|db-\d{1,5})\.log$|\/version-2\/(log|snapshot)\.[\da-f]+$/,
  ]
    .map(({ source }) => source)
    .join("|"),
);
/** So does any file in a place that is meant for data. */
const DATA_PLACE = /^\/(srv|var\/lib)\/|\/(data|databases?|db|storage|uploads?)\//;
const SIGNIFICANT_BYTES = 1_048_576;
/** A directory stands for the data if it has this share of them. */
const SHARE = 0.9;
const LIMIT_MS = 60_000;
const LISTING_MAX = 67_108_864;

/** Whether its subdirectories are unrelated, and so named one at a time. All of /var would be too much. */
export function isApart(directory: string): boolean {
  return /^\/(|tmp|var|var\/(cache|lib|log|tmp)|usr|usr\/(lib|local|share)|home|opt)$/.test(directory);
}

/** All directories with significant data. "/" stands only for the files in the root directory itself. */
export function unkeptDirectories(files: readonly WrittenFile[], disposable: readonly string[]): string[] {
  const found: string[] = [];
  for (let next = unkeptDirectory(files, disposable); next !== null; next = unkeptDirectory(files, disposable)) {
    const directory = next;
    found.push(directory);
    files = files.filter(({ path }) => (directory === "/" ? path.lastIndexOf("/") > 0 : !isAtOrBelow(path, directory)));
  }
  return found;
}

/** The directory with most of the significant data; null = there are none. @param disposable further paths to ignore */
export function unkeptDirectory(files: readonly WrittenFile[], disposable: readonly string[]): string | null {
  let rest = files
    .filter(({ path }) => !SYSTEM.test(path) && !disposable.some((one) => isAtOrBelow(path, one)))
    .filter(({ path, isDeclared = false }) => isDeclared || !TRANSIENT.test(path) || DATABASE.test(path))
    .filter(({ path, isDeclared = false }) => isDeclared || !INSTALLED.test(path) || DATA_IN_HOME.test(path))
    .map(({ path, bytes, isDeclared = false }) => ({
      names: path.split("/").slice(1, -1),
      weight: isDeclared || DATABASE.test(path) || DATA_PLACE.test(path) ? Math.max(bytes, SIGNIFICANT_BYTES) : bytes,
    }));
  const sum = (some: typeof rest): number => some.reduce((total, { weight }) => total + weight, 0);
  if (sum(rest) < SIGNIFICANT_BYTES) return null;
  const found: string[] = [];
  for (;;) {
    const below = Map.groupBy(rest, ({ names }) => names[found.length]);
    const [name, largest] = [...below].toSorted(([, one], [, other]) => sum(other) - sum(one))[0]!;
    const here = `/${found.join("/")}`;
    if (name === undefined || (!isApart(here) && sum(largest) < SHARE * sum(rest))) return here;
    found.push(name);
    rest = largest;
  }
}

/**
 * The files that a container has written. Those that it has only given another owner keep their time, and are left out.
 *
 * @param layer its writable layer
 * @param startedFile a file from its start
 */
export async function writtenFiles(layer: string, startedFile: string): Promise<WrittenFile[]> {
  const args = [layer, "-type", "f", "-newer", startedFile, "-printf", "%s /%P\\0"];
  const { output } = await runTool("find", args, LIMIT_MS, { isBulk: true, outputMax: LISTING_MAX });
  return output
    .split("\0")
    .slice(0, -1)
    .map((line) => ({ bytes: Number.parseInt(line, 10), path: line.slice(line.indexOf(" ") + 1) }));
}
