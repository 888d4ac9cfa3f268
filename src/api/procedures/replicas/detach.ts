import { basename, normalize } from "node:path";
import { describeNode, describeRole, findReplicaSet, isFollowing, whereDataStay } from "../../../core/index.ts";
import type { ReplicaSet } from "../../../core/index.ts";
import { optionArgs } from "../../../model/activities.ts";
import { invalid, notNow } from "../../../model/errors.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import type { DetachedServer } from "../../../model/replicas/postgresql-orders.ts";
import { DEFAULT_ACCESS_RULES } from "../../../model/replicas/postgresql-settings.ts";
import { POSTGRESQL_PORT } from "../../../model/replicas/postgresql.ts";
import { copyOn } from "../../../model/storage/ledger.ts";
import { muster, sh } from "../../../model/text/quote.ts";
import { createSharedIdentity } from "../../../platform/security/certificates.ts";
import { openResource } from "../../../service/admission/secret-values.ts";
import type { JobInput, JobName } from "../../../service/peers/jobs.ts";
import { requireTakeOverLevel } from "../prepared-roles.ts";
import type { Work } from "../work.ts";

/** `postgresql detach` (docs/proofs/take-over.md, "The way back"). Every step may be repeated. */
export async function detachPostgresql(work: Work, input: InputOf<"postgresql detach">): Promise<ProcedureOutcome> {
  await work.refresh();
  requireTakeOverLevel(work, "Detaching a role");
  const set = findReplicaSet(work.state, input.group);
  const { name } = set.role;
  const server = serverAt(set, input.to);
  const stop = { verb: "group.offline", group: name } as const;
  const deletion = { verb: "group.delete", group: name } as const;
  const plan = await work.rehearse([stop, deletion]);
  const must = async <Name extends JobName & `postgresql.${string}`>(on: string, job: Name, order: JobInput<Name>) => {
    const { problem } = await work.on(on, job, order);
    if (problem !== undefined) throw notNow(`On ${on}, ${problem}.`, "Fix that, and repeat the command.");
  };
  const node = lastPrimaryOf(work, set);
  const others = set.members.map((one) => one.node).filter((one) => one !== node);
  const { version, target, port } = server;
  const debian = `${version}/${basename(target)}`;
  await must(node, "postgresql.prepareDetach", { ...server, isDryRun: true });
  work.step(`Stop '${name}', and move its data on ${node} to ${target}`);
  work.step("Remove Muster's roles, slots and triggers from the data");
  if (others.length > 0) work.step(`Make the copies on ${others.join(", ")} unable to start`);
  work.step(`Delete the role, and start Debian's server ${debian} with its settings and access rules`);
  const next = [`The role's addresses are gone. Clients must connect to ${node}, at port ${port}.`];
  if (others.length > 0) next.push(whereDataStay(set, others));
  if (work.dryRun) return work.outcome(name, { plan, next });
  await work.recordOperation({ name: "postgresql detach", subject: name, options: optionArgs({ to: target }) });
  await must(node, "postgresql.prepareDetach", { ...server, isDryRun: false });
  const wasOnline = describeRole(work.state, name).wantedState === "Online";
  await work.complete(stop);
  if (lastPrimaryOf(work, findReplicaSet(work.state, name)) !== node) {
    if (wasOnline) await work.command({ verb: "group.online", group: name });
    throw notNow(`The primary of '${name}' has moved meanwhile.`, "Repeat the command.");
  }
  work.remains(`The role stays stopped. To continue: ${muster`postgresql detach ${name} --to ${target}`}`);
  await must(node, "postgresql.detach", { ...server, ...(await configurationOf(work, set, node)) });
  for (const other of others) await must(other, "postgresql.retireCopy", server);
  await work.command(deletion);
  work.keep();
  const { problem } = await work.on(node, "postgresql.startDetached", server);
  if (problem !== undefined)
    throw notNow(
      `Role '${name}' is detached, but Debian's server on ${node} does not start: ${problem}.`,
      `Run there: ${sh`pg_ctlcluster ${version} ${basename(target)} start`}`,
    );
  return work.outcome(name, { message: `Role '${name}' is now Debian's server ${debian} on ${node}.`, next });
}

function serverAt({ resource }: ReplicaSet, to: string): DetachedServer {
  const { Directory, User = "postgres", Version, Port = POSTGRESQL_PORT } = resource.privateProperties;
  const directory = String(Directory);
  const target = normalize(to).replace(/\/+$/, "");
  // The last part also names a unit of systemd, in which a dash has a meaning.
  if (!/^[\w./+@-]*\/\w[\w.]*$/.test(target))
    throw invalid("--to", "a path without spaces or quotes is required, whose last part has no dash");
  if (`${target}/`.startsWith(`${directory}/`)) throw invalid("--to", `it must be outside of ${directory}`);
  return { user: String(User), version: Number(Version), port: Number(Port), directory, target };
}

/** @returns the node with the newest data @throws MusterError if that is not known, or a copy could stay promotable */
function lastPrimaryOf({ state }: Work, set: ReplicaSet): string {
  const { role, ledger, members } = set;
  if (isFollowing(set))
    throw notNow(
      `Role '${role.name}' has not taken over, so its source has the data.`,
      muster`role delete ${role.name} --force`,
    );
  if (
    ledger.node === null ||
    copyOn(ledger.complete, ledger.node) === undefined ||
    ledger.upgrade?.phase === "requested"
  )
    throw notNow(`Role '${role.name}' has no primary with every commit now.`, muster`replica list ${role.name}`);
  const down = members.find(({ node }) => describeNode(state, node).state === "Down");
  if (down !== undefined)
    throw notNow(
      `${down.node} is down, so its copy would stay able to start.`,
      `Start that node. If it is gone for good: ${muster`replica remove ${role.name} ${down.node}`}`,
    );
  return ledger.node;
}

async function configurationOf(work: Work, { resource }: ReplicaSet, node: string) {
  const { privateProperties: values } = openResource(work.state, work.facade.secrets, resource);
  const list = (name: string, otherwise: readonly string[] = []) => (values[name] ?? otherwise) as readonly string[];
  const own = String(values["Certificate"] ?? "");
  const fresh = own === "" ? await createSharedIdentity(node) : null;
  return {
    settings: list("Settings"),
    accessRules: list("AccessRules", DEFAULT_ACCESS_RULES),
    userMaps: list("UserMaps"),
    identity: fresh === null ? own : `${fresh.key}${fresh.certificate}`,
    isOwnIdentity: fresh === null,
  };
}
