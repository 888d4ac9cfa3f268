import { unpackPackages } from "../../src/lab/kernel/kit.ts";
import type { LabHost } from "../../src/lab/lab.ts";
import { sh } from "../support/sh.ts";

/**
 * Gives hosts the files of Debian's packages until they lose power. The machine installs nothing, so no other lab
 * finds a firewall or a time server there. The packages' scripts do not run.
 */
export async function addPackages(hosts: readonly LabHost[], ...names: readonly string[]): Promise<void> {
  const root = await unpackPackages(names, `Downloading ${names.join(", ")}`);
  const script = `cd "$(mktemp -d -p /run)"; mkdir upper work
    mount -n -t overlay -o lowerdir=${root}/usr:/usr,upperdir=upper,workdir=work packages /usr
    [ ! -d ${root}/etc ] || cp -an ${root}/etc /`;
  await Promise.all(hosts.map((host) => sh(host, script, { stopsAtError: true })));
}

/** Writes files in a host, and creates their directories. */
export async function writeFiles(host: LabHost, files: Readonly<Record<string, string>>): Promise<void> {
  for (const [path, input] of Object.entries(files))
    await sh(host, `mkdir -p "$(dirname ${path})" && cat > ${path}`, { input: `${input}\n` });
}

/** Starts a server that runs until its host loses power. Its output is in {@link SERVER_LOGS}. */
export async function startServer(host: LabHost, name: string, command: string): Promise<void> {
  await sh(host, `setsid --fork ${command} < /dev/null >> /var/log/server-${name}.log 2>&1`);
}

export const SERVER_LOGS = "/var/log/server-*.log";

/** Starts the system bus in a host without systemd. */
export async function startBus(host: LabHost): Promise<void> {
  await sh(host, "mkdir -p /run/dbus && dbus-daemon --system --fork");
}
