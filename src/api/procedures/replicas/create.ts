import { randomBytes } from "node:crypto";
import type { OldServer, RoleFacts } from "../../../core/index.ts";
import { clashOn, freePlace, levelOf, planRole, replicatedRoleAt, statedServerValues } from "../../../core/index.ts";
import { inspectAdoptable } from "../../../drivers/postgresql/adoption.ts";
import type { Adoptable } from "../../../drivers/postgresql/adoption.ts";
import { invalid } from "../../../model/errors.ts";
import { oneForm } from "../../../model/networks/addresses.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { POSTGRESQL_ROOT } from "../../../model/properties/database.ts";
import type { PropertyBag } from "../../../model/properties/definition.ts";
import { SOURCE } from "../../../model/replicas/members.ts";
import { NEW_ACCESS_RULES, protectionOf } from "../../../model/replicas/postgresql-settings.ts";
import { readSource } from "../../../model/replicas/postgresql-source.ts";
import { connectionString, DEBIAN_SOCKETS } from "../../../model/replicas/postgresql.ts";
import type { ReplicatedRole } from "../../../model/roles/new-replicated-role.ts";
import { TAKE_OVER_LEVEL } from "../../../model/take-over.ts";
import { muster, sh } from "../../../model/text/quote.ts";
import { installedVersions } from "../../../platform/installed-versions.ts";
import { findUser } from "../../../platform/users.ts";
import { adviceOnOccupants, refuseOccupied, requireTakeOverLevel } from "../prepared-roles.ts";
import type { Work } from "../work.ts";
import { newCredential } from "./key.ts";
import { whyNoCopyOn } from "./members.ts";
import { oldServerOf, readFacts, whyNoFollower, whyUnwatched } from "./source.ts";

/** `role create --template postgresql --replicas N`. */

type Input = InputOf<"role create">;

/** Every check comes before the first change, and no directory is touched before the role starts. */
export async function createReplicatedRole(work: Work, input: Input): Promise<ProcedureOutcome> {
  const { name } = input;
  const facts = await factsFor(work, input);
  const { replicated, commands, start } = planRole(work.state, input, facts);
  const role = replicated!;
  const [first, ...rest] = commands;
  work.refuseClusterHold();
  const plan = await work
    .rehearse(work.dryRun && start !== null ? [...commands, start] : commands)
    .catch((error: unknown) => refuseOccupied(work, commands, error));
  for (const step of stepsOf(role)) work.step(step);
  const follows = Boolean(role.values[SOURCE]);
  const ofTakeOver = await adviceOnOccupants(work, name, commands, false);
  const next = follows ? adviceOnFollower(role) : [...(start === null ? ofTakeOver : []), ...adviceOn(role)];
  if (work.dryRun) return work.outcome(name, { plan, next });
  const recovery = muster`role delete ${name} --force`;
  await work.recordOperation({ name: "role create", subject: name });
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
  work.remains(`The role was created. To start it: ${muster`role start ${name}`}`);
  const pending = start === null ? undefined : await work.begin(start);
  // A role that follows serves only after its takeover.
  return work.outcome(name, { message: `Created role '${name}'.`, next, ...(!follows && { pending }) });
}

function stepsOf({ members, values, adopt }: ReplicatedRole): string[] {
  const [primary, ...replicas] = members;
  const data = `${values["Directory"]}/data`;
  if (values[SOURCE]) return [`Have ${members.join(", ")} copy ${values[SOURCE]} to ${data}, and follow it`];
  return [
    adopt === null ? `Create a database in ${data} on ${primary}` : `Move ${adopt} to ${data} on ${primary}`,
    `Make ${replicas.join(", ")} ${replicas.length === 1 ? "its replica" : "its replicas"}`,
  ];
}

/** The port and the directory were free when they were chosen. Of two rivals, the later one sees the other. */
function refuseRival(work: Work, { members, values }: ReplicatedRole): void {
  const clash = clashOn(work.state, members, values);
  if (clash !== null) throw invalid("--port", `another role was created at the same time: ${clash}. Try again`);
}

/** Each node is asked about the server as it would be planned now. */
async function factsFor(work: Work, input: Input): Promise<RoleFacts> {
  const place = freePlace(work.state, input);
  const directory = String(statedServerValues(input)["Directory"] ?? place.directory);
  const adopted = input.adopt === undefined ? undefined : await inspectAdoptable(input.adopt, directory);
  const { follow, password = "", force = false } = input;
  if (follow !== undefined) checkSource(work, follow, input);
  const source = follow === undefined ? undefined : await readFacts(work, follow, password, "--follow");
  const followed = source && oldServerOf(work, source, follow!, password, force);
  const isRunning = adopted !== undefined && adopted.stopCommand !== null;
  const facts = {
    postgresql: installedVersions(POSTGRESQL_ROOT, "bin/postgres")[0],
    identity: { DataId: randomBytes(8).toString("hex"), Credential: await newCredential() },
    adopted: adopted && { ...withSocket(work, adopted), node: work.here, isRunning },
    followed: followed && withSocket(work, followed),
  };
  const { values } = replicatedRoleAt(input, place, facts);
  if (adopted !== undefined) await checkAdopted(work, adopted, values);
  const unwatched = source && whyUnwatched(source, follow!);
  if (unwatched) work.warn(`${unwatched}. Name all servers, or stop those before the takeover.`);
  const whyNot = async (node: string): Promise<string | null> =>
    (await whyNoCopyOn(work, node, values, isRunning)) ??
    (source ? whyNoFollower(work, node, source, values, { hasCopy: false, isForced: force }) : null);
  const obstacles = work.nodes.map(async (node) => [node, await whyNot(node)] as const);
  return { ...facts, obstacles: new Map(await Promise.all(obstacles)) };
}

/** Local jobs, such as a nightly pg_dump, name no socket. */
function withSocket<Server extends OldServer>({ state }: Work, server: Server): Server {
  if (levelOf(state) < TAKE_OVER_LEVEL) return server;
  return { ...server, values: { ...server.values, SocketDirectory: DEBIAN_SOCKETS } };
}

/** An address that moves away from a server does not show whether that has stopped. */
function checkSource(work: Work, url: string, { address, readAddress }: Input): void {
  requireTakeOverLevel(work, "--follow");
  const own = [address, readAddress].flatMap((one) => (one === undefined ? [] : oneForm(one.split("/")[0]!)));
  const moving = readSource(url, "--follow").servers.find(({ host }) => own.includes(oneForm(host)));
  if (moving !== undefined)
    throw invalid("--follow", `${moving.host} is to become the role's address. Name the servers' own addresses`);
}

function adviceOnFollower({ name }: ReplicatedRole): string[] {
  return [
    `To see when its members follow: ${muster`replica list ${name}`}`,
    `Then run this, and stop the old servers, the primary last: ${muster`role take-over ${name}`}`,
  ];
}

async function checkAdopted(work: Work, adopted: Adoptable, values: PropertyBag): Promise<void> {
  const { path, userId, stopCommand, debianDirectory } = adopted;
  if (stopCommand !== null && !work.dryRun)
    throw invalid("--adopt", `its server is running. Stop it first: ${stopCommand}`);
  if (stopCommand !== null) work.warn(`Its server is running. Stop it before you adopt it: ${stopCommand}`);
  const user = String(values["User"] ?? "postgres");
  if ((await findUser(user))?.userId !== userId)
    throw invalid("--adopt", `${path} does not belong to ${user}. Name its owner with --user`);
  for (const warning of adopted.warnings) work.warn(warning);
  if (debianDirectory !== null)
    work.warn(
      `Debian will fail to start this server at the next boot. ` +
        `To prevent the attempt: ${sh`echo disabled > ${debianDirectory}/start.conf`}`,
    );
}

function adviceOn({ name, address, readAddress, values }: ReplicatedRole): string[] {
  const port = Number(values["Port"]);
  const rules = values["AccessRules"] as readonly string[];
  const admitsClients = rules.some((rule) => /^host(?!.* (127\.|::1|localhost))/.test(rule));
  const allow = muster`postgresql allow ${name} ${NEW_ACCESS_RULES.at(-1)!}`;
  return [
    ...(admitsClients ? [] : [`Its access rules admit no client from another machine yet. For example: ${allow}`]),
    `Clients connect to ${connectionString(address, port, protectionOf(values))}`,
    ...(readAddress === null
      ? []
      : [`Readers connect to ${connectionString(readAddress, port, protectionOf(values))}`]),
    `To create a database with its user: ${muster`postgresql create-database ${name} NAME`}`,
    `To see when the replicas are complete: ${muster`replica list ${name}`}`,
  ];
}
