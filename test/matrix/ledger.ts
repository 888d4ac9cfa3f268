import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Site, Workload } from "./site.ts";

/** A role whose program is programs/ledger.py. */

export const PROGRAM = fileURLToPath(new URL("programs/ledger.py", import.meta.url));

export function ledger(role: string, address: string, startAllowanceMs: number): Workload {
  const runs: Workload["runs"] = ({ shared }) =>
    readdirSync(join(shared, role)).flatMap((name) => {
      const times = readFileSync(join(shared, role, name), "utf8").split("\n");
      const run = { host: name.split("-")[0]!, fromMs: Number(times[0]), toMs: Number(times.at(-2)) };
      return times.length < 2 ? [] : [run];
    });
  return { role, protocol: "ledger", address, startAllowanceMs, runs };
}

/** The options of `role create` for its address and its health check. */
export function ledgerOptions({ role, address }: Workload): string {
  return `${role} --address ${address} HealthCheckUrl=http://${address}:8080/`;
}

/** The command line of its program. @param directory for its data */
export function ledgerCommand({ shared }: Site, { role, address }: Workload, directory: string): string {
  mkdirSync(join(shared, role), { recursive: true });
  return `/usr/bin/python3 ${PROGRAM} ${address} ${directory}/${role}.numbers ${join(shared, role)}`;
}

/** Matches the command line of its program. */
export function ledgerPattern({ role }: Workload): RegExp {
  return new RegExp(`^/usr/bin/python3 .*/${role}\\.numbers`);
}

/** The agent `anything` starts its program with `su -`, which would run the login scripts of the machine's root. */
export const HIDE_LOGIN_SCRIPTS = `for file in /root/.profile /root/.bash_profile; do
  [ ! -e $file ] || mount --bind /dev/null $file; done`;
