import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { buildSync } from "esbuild";
import { corosyncConfiguration } from "../../src/engine/corosync/configuration.ts";
import { COROSYNC_ENVIRONMENT } from "../../src/engine/corosync/daemon.ts";
import type { Lab } from "../../src/lab/lab.ts";
import { LEAN_NODE_OPTIONS } from "../../src/platform/lean-process.ts";
import { THIS_BUILD } from "./builds.ts";
import { until } from "./wait.ts";

/** What the benchmarks measure limits with: parts of a node, run as Muster runs them, without Muster. */

const LIMIT_MS = 60_000;
const TOOL_LIMIT_MS = 10_000;
const KEY = randomBytes(256);

/** Compiles a program, as Muster is compiled. @returns the words that run it */
export function bareProgram(source: URL): readonly string[] {
  const name = basename(source.pathname, ".ts");
  const outdir = join(THIS_BUILD.root, "node_modules", ".cache", name);
  buildSync({
    entryPoints: [fileURLToPath(source)],
    outdir,
    outExtension: { ".js": ".mjs" },
    bundle: true,
    splitting: true,
    minify: true,
    format: "esm",
    platform: "node",
    external: ["koffi"],
  });
  return [process.execPath, ...LEAN_NODE_OPTIONS, join(outdir, `${name}.mjs`)];
}

/**
 * corosync with the configuration that Muster writes, on every host where it does not run.
 *
 * @throws Error when not all hosts become members
 */
export async function startCorosync(lab: Lab, tokenMs: number): Promise<void> {
  const text = corosyncConfiguration({
    clusterName: "bench",
    clusterId: "bench",
    nodes: lab.hosts.map(({ name, addresses }, place) => ({
      id: place + 1,
      name,
      addresses: addresses.map(({ ipv4 }) => ipv4),
    })),
    tokenMs,
    keyFile: "/etc/corosync/authkey",
    stateDirectory: "/var/lib/corosync",
    logFile: "/var/log/corosync/corosync.log",
  });
  for (const host of lab.hosts.filter((one) => one.processId(/^corosync /) === null)) {
    const directory = `/proc/${host.initProcessId}/root/etc/corosync`;
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, "corosync.conf"), text);
    writeFileSync(join(directory, "authkey"), KEY, { mode: 0o400 });
    host.spawn(["corosync", "-f"], { detached: true, stdio: "ignore", environment: COROSYNC_ENVIRONMENT }).unref();
  }
  for (const host of lab.hosts)
    await until(
      `all nodes are members on ${host.name}`,
      LIMIT_MS,
      async () => {
        const { stdout } = await host.run(["corosync-cmapctl", "runtime.members"], { timeoutMs: TOOL_LIMIT_MS });
        return stdout.match(/\.status .*= joined/g)?.length === lab.hosts.length;
      },
      200,
    );
}
