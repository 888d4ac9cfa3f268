import { existsSync } from "node:fs";
import { Lab } from "./lab.ts";
import { identify } from "./processes.ts";
import { labPaths, writeJson } from "./record.ts";

/** Starts a host again that has shut down for a reboot (SUPERVISOR_SCRIPT in scripts.ts). Arguments: lab, host. */

const [name, host] = process.argv.slice(2) as [string, string];
writeJson(labPaths.rebooter(name, host), identify(process.pid));
// A power-off removes this file, and the host then stays off.
if (existsSync(labPaths.init(name, host))) {
  const lab = await Lab.open(name);
  await lab.powerOff(host);
  await lab.powerOn(host);
}
