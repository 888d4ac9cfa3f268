import { randomBytes } from "node:crypto";
import { addressOfRole } from "../../../client/new-role.ts";
import { describeNodes, replicaSets } from "../../../core/index.ts";
import { inspectAdoptable } from "../../../drivers/postgresql/adoption.ts";
import type { Adoptable } from "../../../drivers/postgresql/adoption.ts";
import { commands } from "../../../model/commands/index.ts";
import { findProperty, splitPair } from "../../../model/commands/property-syntax.ts";
import { readBags } from "../../../model/commands/syntax.ts";
import { invalid } from "../../../model/errors.ts";
import { same } from "../../../model/identifiers.ts";
import { installAdvice } from "../../../model/metapackages.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { groupProperties } from "../../../model/properties.ts";
import { POSTGRESQL_ROOT } from "../../../model/properties/database.ts";
import type { PropertyBag } from "../../../model/properties/definition.ts";
import { NEW_ACCESS_RULES } from "../../../model/replicas/postgresql-settings.ts";
import {
  connectionString,
  POSTGRESQL_PORT,
  postgresqlProperties,
  REPLICAS_ROOT,
} from "../../../model/replicas/postgresql.ts";
import { firstFree } from "../../../model/roles/derived-names.ts";
import { newReplicatedRole } from "../../../model/roles/new-replicated-role.ts";
import type { ReplicatedRole } from "../../../model/roles/new-replicated-role.ts";
import { workloadOf } from "../../../model/roles/workloads.ts";
import { quoteWord } from "../../../model/text/quote.ts";
import { installedVersions } from "../../../platform/installed-versions.ts";
import { findUser } from "../../../platform/users.ts";
import type { Work } from "../work.ts";
import { newCredential } from "./key.ts";
import { clashOn, whyNoCopyOn } from "./members.ts";

/** `role create --template postgresql --replicas N`. */

type Input = InputOf<"role create">;

/** Every check comes before the first change, and no directory is touched before the role starts. */
export async function createReplicatedRole(work: Work, input: Input): Promise<ProcedureOutcome> {
  const { name } = input;
  const role = await plannedRole(work, input);
  const [first, ...rest] = newReplicatedRole(role);
  const start = { verb: "group.online", group: name } as const;
  const isStarted = input.start !== false;
  await work.refuseClusterHold();
  const plan = await work.rehearse([first!, ...rest, ...(work.dryRun && isStarted ? [start] : [])]);
  const [primary, ...replicas] = role.members;
  const data = `${role.values["Directory"]}/data`;
  work.step(
    role.adopt === null ? `Create a database in ${data} on ${primary}` : `Move ${role.adopt} to ${data} on ${primary}`,
  );
  work.step(`Make ${replicas.join(", ")} ${replicas.length === 1 ? "its replica" : "its replicas"}`);
  if (work.dryRun) return work.outcome(name, { plan, next: adviceOn(role) });
  const recovery = `muster role delete ${quoteWord(name)} --force`;
  await work.recordOperation({ title: `Create the role '${name}'`, subject: name, recovery });
  await work.command(first!);
  work.undo(
    () => work.command({ verb: "group.delete", group: name, force: true }),
    `The role remains incomplete. To remove it: ${recovery}`,
  );
  for (const command of rest) {
    const { note } = await work.command(command);
    if (command.verb === "resource.create" && note !== null) work.warn(note);
    if (command === rest[0]) refuseRival(work, role);
  }
  work.keep();
  work.remains(`The role was created. To start it: muster role start ${quoteWord(name)}`);
  return work.outcome(name, {
    message: `Created role '${name}'.`,
    next: adviceOn(role),
    pending: isStarted ? await work.begin(start) : undefined,
  });
}

/** The port and the directory were free when they were chosen. Of two rivals, the later one sees the other. */
function refuseRival(work: Work, { members, values }: ReplicatedRole): void {
  const clash = clashOn(work.state, members, values);
  if (clash !== null) throw invalid("--port", `another role was created at the same time: ${clash}. Try again`);
}

async function plannedRole(work: Work, input: Input): Promise<ReplicatedRole> {
  const { name, template = "", settings = [], port, user } = input;
  const [isPostgresql, named] = /^postgresql(?:-(\d+))?$/.exec(template) ?? [];
  if (isPostgresql === undefined || input.replicas === undefined)
    throw invalid("--replicas", "--replicas, --read-address and --adopt need --template postgresql and --replicas N");
  workloadOf(input);
  if ((input.disks ?? input.volumes) !== undefined)
    throw invalid("--replicas", "each replica has its data on its own node: leave out --disk and --volume");
  const address = await addressOfRole(work.reader, input.address);
  if (address === null) throw invalid("--address", "clients need an address that follows the primary");
  const isOwn = (pair: string): boolean => findProperty(splitPair(pair).name, groupProperties) !== undefined;
  const { properties } = readBags(commands["group.create"], settings.filter(isOwn), undefined);
  const own = readBags(
    commands["resource.create"],
    settings.filter((pair) => !isOwn(pair)),
    postgresqlProperties,
  );
  const [misplaced] = Object.keys(own.properties ?? {});
  if (misplaced !== undefined) throw invalid(misplaced, "set it on a resource of the role, when that has been created");
  const given = {
    ...(port && { Port: port }),
    ...(user && { User: user }),
    ...(named && { Version: Number(named) }),
    ...own.privateProperties,
  };
  const directory = String(own.privateProperties?.["Directory"] ?? freeDirectory(work, name));
  const adopted = input.adopt === undefined ? null : await inspectAdoptable(input.adopt, directory);
  const values = {
    Version: adopted?.version ?? given.Version ?? newestVersion(),
    Port: adopted?.port ?? freePort(work),
    Directory: directory,
    DataId: randomBytes(8).toString("hex"),
    AccessRules: NEW_ACCESS_RULES,
    ...adopted?.values,
    ...given,
    Credential: await newCredential(),
  };
  if (adopted !== null) await checkAdopted(work, adopted, values);
  return {
    name,
    properties: { ...input.properties, ...properties },
    preferredOwners: input.preferredOwners,
    members: await chooseMembers(work, input, values),
    address,
    readAddress: await addressOfRole(work.reader, input.readAddress),
    values,
    adopt: adopted?.path ?? null,
  };
}

function newestVersion(): number {
  const [version] = installedVersions(POSTGRESQL_ROOT, "bin/postgres");
  if (version === undefined)
    throw invalid(
      "--template",
      `this node has no PostgreSQL, which every member needs. ${installAdvice("postgresql")}`,
    );
  return Number(version);
}

function freeDirectory(work: Work, role: string): string {
  const taken = replicaSets(work.state).map(({ resource }) => resource.privateProperties["Directory"]);
  return firstFree(`${REPLICAS_ROOT}/${role.replaceAll(/[^\w-]/g, "_")}`, (path) => taken.includes(path));
}

/** A server has one port for all its addresses, including those of the nodes. */
function freePort(work: Work): number {
  const taken = replicaSets(work.state).map(({ resource }) => resource.privateProperties["Port"] ?? POSTGRESQL_PORT);
  let port = POSTGRESQL_PORT;
  while (taken.includes(port)) port++;
  return port;
}

async function checkAdopted(work: Work, adopted: Adoptable, values: PropertyBag): Promise<void> {
  const { path, version, userId, stopCommand, debianDirectory } = adopted;
  if (stopCommand !== null && !work.dryRun)
    throw invalid("--adopt", `its server is running. Stop it first: ${stopCommand}`);
  if (stopCommand !== null) work.warn(`Its server is running. Stop it before you adopt it: ${stopCommand}`);
  if (values["Version"] !== version)
    throw invalid("--adopt", `it is of PostgreSQL ${version}, not ${values["Version"]}`);
  const user = String(values["User"] ?? "postgres");
  if ((await findUser(user))?.userId !== userId)
    throw invalid("--adopt", `${path} does not belong to ${user}. Name its owner with --user`);
  for (const warning of adopted.warnings) work.warn(warning);
  if (debianDirectory !== null)
    work.warn(
      `Debian will fail to start this server at the next boot. ` +
        `To prevent the attempt: echo disabled > ${debianDirectory}/start.conf`,
    );
}

/** The node with the adopted data, then the preferred owners, then the nodes that can and have the fewest roles. */
async function chooseMembers(
  work: Work,
  { replicas, preferredOwners = [], adopt }: Input,
  values: PropertyBag,
): Promise<string[]> {
  const count = replicas! + 1;
  const nodes = describeNodes(work.state).toSorted((left, right) => left.groups.length - right.groups.length);
  if (nodes.length < count)
    throw invalid(
      "--replicas",
      `a primary and ${replicas} more copies need ${count} nodes, and the cluster has ${nodes.length}`,
    );
  const preferred = preferredOwners.flatMap((wanted) => nodes.find(({ name }) => same(name, wanted))?.name ?? []);
  const required = [...new Set([...(adopt === undefined ? [] : [work.here]), ...preferred])].slice(0, count);
  const order = [...new Set([...required, ...nodes.map(({ name }) => name)])];
  const isPaused = (node: string): boolean => nodes.some(({ name, state }) => name === node && state === "Paused");
  const problems = await Promise.all(
    order.map(async (node) => (isPaused(node) ? "it is paused" : whyNoCopyOn(work, node, values))),
  );
  const members = order.filter((_, index) => problems[index] === null).slice(0, count);
  if (members.length === count && required.every((node) => members.includes(node))) return members;
  const failing = order.flatMap((node, index) =>
    problems[index] === null ? [] : [{ node, problem: problems[index] }],
  );
  const reasons = [...Map.groupBy(failing, ({ problem }) => problem)].map(
    ([problem, some]) => `On ${some.map(({ node }) => node).join(", ")}: ${problem}`,
  );
  throw invalid("--replicas", `${count} nodes must keep a copy. ${reasons.join(". ")}`);
}

function adviceOn({ name, address, readAddress, values }: ReplicatedRole): string[] {
  const port = Number(values["Port"]);
  const rules = values["AccessRules"] as readonly string[];
  const admitsClients = rules.some((rule) => /^host(?!.* (127\.|::1|localhost))/.test(rule));
  const allow = `muster postgresql allow ${quoteWord(name)} ${quoteWord(NEW_ACCESS_RULES.at(-1)!)}`;
  return [
    ...(admitsClients ? [] : [`Its access rules admit no client from another machine yet. For example: ${allow}`]),
    `Clients connect to ${connectionString(address, port)}`,
    ...(readAddress === null ? [] : [`Readers connect to ${connectionString(readAddress, port)}`]),
    `To create a database with its user: muster postgresql create-database ${quoteWord(name)} NAME`,
    `To see when the replicas are complete: muster replica list ${quoteWord(name)}`,
  ];
}
