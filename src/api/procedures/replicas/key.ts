import { randomUUID } from "node:crypto";
import { findReplicaSet } from "../../../core/index.ts";
import { invalid, MusterError } from "../../../model/errors.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { rotationSteps } from "../../../model/replicas/credential.ts";
import { REPLICATION_USER } from "../../../model/replicas/postgresql-sessions.ts";
import { muster } from "../../../model/text/quote.ts";
import { createSharedIdentity } from "../../../platform/security/certificates.ts";
import { configurationOf } from "../../../service/replicas/figures.ts";
import type { Work } from "../work.ts";
import { haveAllApplied, runningMembers } from "./configuration.ts";

/** A value for the Credential of a role, with a new key. */
export async function newCredential(): Promise<string> {
  const { key, certificate } = await createSharedIdentity(REPLICATION_USER);
  return `${key}${certificate}`;
}

/** `postgresql rotate-key`. The role works after each step, so an interrupted run needs no undo, and is repeated. */
export async function rotateKey(work: Work, { group }: InputOf<"postgresql rotate-key">): Promise<ProcedureOutcome> {
  await work.refresh();
  const { name } = configurationOf(work.state, group);
  if (!work.dryRun) {
    const recovery = muster`postgresql rotate-key ${name}`;
    await work.recordOperation({ name: "postgresql rotate-key", subject: name });
    work.remains(`The old key may still be accepted. Repeat: ${recovery}`);
    await replaceKey(work, name);
    warnOfUnconfirmed(work, name);
  }
  work.step(`Replace the key and the certificate of '${name}'`);
  work.warn(`Clients with sslmode=verify-ca need the new certificate. See: ${muster`postgresql show ${name}`}`);
  return work.outcome(name);
}

/** A member that is down or unfit is not waited for, but its server may run. */
function warnOfUnconfirmed(work: Work, name: string): void {
  const confirmed = runningMembers(work, name).map(({ node }) => node);
  for (const { node } of findReplicaSet(work.state, name).members)
    if (!confirmed.includes(node))
      work.warn(
        `${node} has not confirmed the new key. If its server runs, it may accept the old one until it restarts. ` +
          `See: ${muster`replica list ${name}`}`,
      );
}

async function replaceKey(work: Work, name: string): Promise<void> {
  const server = () => findReplicaSet(work.state, name).resource;
  const stored = (): string => work.facade.secrets.read(String(server().privateProperties["Credential"]));
  const isLoaded = async (): Promise<boolean> => haveAllApplied(work, name);
  const confirm = async (credential: string): Promise<void> => {
    const { unconfirmed } = await work.confirmation(name, isLoaded, Boolean);
    if (unconfirmed !== undefined) throw new MusterError("MUSTER_NOT_AS_ASKED", unconfirmed);
    if (stored() !== credential) throw invalid("group", "another command has changed its key meanwhile");
  };
  const present = stored();
  const steps = rotationSteps(present, await newCredential());
  await confirm(present);
  for (const Credential of steps) {
    const privateProperties = { Credential, KeyStep: randomUUID() };
    await work.command({ verb: "resource.set", resource: server().name, privateProperties, force: true });
    await confirm(Credential);
  }
}
