import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import type { Server } from "node:https";
import { hostname } from "node:os";
import { join } from "node:path";
import { createWitnessDaemon } from "../consensus/witness/daemon-server.ts";
import { MusterError } from "../model/errors.ts";
import { createIdentity, fingerprint } from "../platform/security/certificates.ts";
import type { KeyPair } from "../platform/security/certificates.ts";
import { readKeyPair } from "../platform/security/key-checks.ts";
import { writeWhole } from "../platform/whole-file.ts";

export interface ServeWitnessOptions {
  readonly directory: string;
  readonly listen: { readonly host?: string; readonly port: number };
  readonly log: (line: string) => void;
}

/**
 * Starts the witness daemon with the identity it has, or a new one. @throws MusterError when it cannot listen or write
 * there
 */
export async function serveWitness(
  options: ServeWitnessOptions,
): Promise<{ readonly server: Server; readonly fingerprint: string; readonly admissionCode: string }> {
  const { directory, listen, log } = options;
  let identity: KeyPair;
  let admissionCode: string;
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    identity = await identityIn(directory);
    admissionCode = admissionCodeIn(directory);
  } catch (error) {
    if (error instanceof MusterError) throw error;
    throw new MusterError(
      "MUSTER_DATABASE_UNWRITABLE",
      { path: directory, problem: (error as Error).message },
      { cause: error },
    );
  }
  const server = createWitnessDaemon({ directory: join(directory, "clusters"), identity, admissionCode, log });
  await new Promise<void>((resolve, reject) => {
    server.once("error", (error) =>
      reject(
        new MusterError(
          "MUSTER_INVALID_ARGUMENT",
          { field: "--listen", problem: `${listen.host ?? ""}:${listen.port}: ${error.message}` },
          { cause: error },
        ),
      ),
    );
    server.listen(listen, () => resolve());
  });
  return { server, fingerprint: fingerprint(identity.certificate), admissionCode };
}

/** Made once: clusters know the daemon by it. */
async function identityIn(directory: string): Promise<KeyPair> {
  const paths = { certificate: join(directory, "certificate.pem"), key: join(directory, "certificate.key") };
  if (existsSync(paths.certificate))
    return readKeyPair(
      paths.certificate,
      paths.key,
      `Restore it from a file system backup. Or delete ${paths.certificate}, start the daemon, ` +
        "and give its new fingerprint to each cluster: muster witness set --help",
    );
  const identity = await createIdentity(hostname());
  writeWhole(paths.key, identity.key);
  // Last: with it the identity is whole.
  writeWhole(paths.certificate, identity.certificate);
  return identity;
}

/** A missing or damaged code is replaced. Clusters that were admitted do not need it again. */
function admissionCodeIn(directory: string): string {
  const path = join(directory, "admission-code");
  const stored = existsSync(path) ? readFileSync(path, "utf8").trim() : "";
  if (/^[0-9a-f]{32}$/.test(stored)) return stored;
  const code = randomBytes(16).toString("hex");
  writeWhole(path, `${code}\n`);
  return code;
}
