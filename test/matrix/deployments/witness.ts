import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { LabHost } from "../../../src/lab/lab.ts";
import { sh, until } from "../../storage/rounds/commands.ts";
import type { Site } from "../site.ts";
import { daemon, node } from "../victims.ts";
import type { Victim } from "../victims.ts";

/** The daemon on the host `witness` of a deployment with two nodes. */

const WITNESS_LOG = "witness.log";
const START_WITNESS = `setsid --fork sh /run/witness < /dev/null >> /var/lib/muster/${WITNESS_LOG} 2>&1`;
const OF_WITNESS = { hypothesis: () => ({ what: "witness", state: "lost" }) as const, touches: [], cause: /witness/ };

export const WITNESS_VICTIMS: readonly Victim[] = [
  { ...node("witness"), ...OF_WITNESS },
  { ...daemon("witness", "daemon", "witness serve", START_WITNESS), ...OF_WITNESS },
];

export function startWitness(host: LabHost, { build }: Site): Promise<unknown> {
  const serve = `node ${build.root}/bin/muster.js witness serve --listen 3345 --directory /var/lib/muster/witness`;
  return sh(host, `cat > /run/witness; ${START_WITNESS}`, { input: `exec ${serve}` });
}

export async function useWitness(site: Site): Promise<void> {
  const witness = site.lab.host("witness");
  const credentials = (): string | undefined =>
    /Fingerprint=\S+ AdmissionCode=\S+/.exec(readFileSync(join(witness.stateDirectory, WITNESS_LOG), "utf8"))?.[0];
  await until("the witness listens", () => credentials() !== undefined);
  await site.muster(`witness set daemon Address=${witness.addresses[0]!.ipv4}:3345 ${credentials()}`);
}
