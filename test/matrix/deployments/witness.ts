import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { KernelHost } from "../../../src/lab/kernel/host.ts";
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

export function startWitness(host: LabHost, { build }: Pick<Site, "build">): Promise<unknown> {
  if (host.isWhole) return sh(host, "systemctl enable --now muster-witness");
  const serve = `node ${build.root}/bin/muster.js witness serve --listen 3345 --directory /var/lib/muster/witness`;
  return sh(host, `cat > /run/witness; ${START_WITNESS}`, { input: `exec ${serve}` });
}

/** Waits until the daemon listens. @returns its settings for `witness set daemon` */
export function witnessCredentials(witness: LabHost): Promise<string> {
  const log = (): string =>
    witness.isWhole ? (witness as KernelHost).console : readFileSync(join(witness.stateDirectory, WITNESS_LOG), "utf8");
  return until("the witness listens", () => /Fingerprint=\S+ AdmissionCode=\S+/.exec(log())?.[0]);
}

export async function useWitness(site: Site): Promise<void> {
  const witness = site.lab.host("witness");
  await site.muster(
    `witness set daemon Address=${witness.addresses[0]!.ipv4}:3345 ${await witnessCredentials(witness)}`,
  );
}
