import type { RoleFacts } from "../../core/index.ts";
import { freePlace, levelOf, planRole } from "../../core/index.ts";
import type { Command } from "../../model/commands/index.ts";
import { invalid } from "../../model/errors.ts";
import { isFileServer } from "../../model/file-servers/types.ts";
import type { ProcedureOutcome } from "../../model/procedures/declaration.ts";
import type { InputOf } from "../../model/procedures/index.ts";
import type { roleProcedures } from "../../model/procedures/roles.ts";
import { POSTGRESQL_ROOT } from "../../model/properties/database.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { LOCAL_DATA_LEVEL, SERVICE_NAME } from "../../model/properties/generic-service.ts";
import { adviceOnDatabase } from "../../model/roles/database-templates.ts";
import { newRole } from "../../model/roles/new-role.ts";
import type { NewRole } from "../../model/roles/new-role.ts";
import type { UnitState } from "../../model/roles/service-data.ts";
import { serviceTemplateOf } from "../../model/roles/service-templates.ts";
import { agentTypeFor, hasContainers, isReplicated, readRoleDisk } from "../../model/roles/workloads.ts";
import { ISCSI_TARGET_SERVER } from "../../model/storage/iscsi.ts";
import { muster, quoteWord } from "../../model/text/quote.ts";
import { installedVersions } from "../../platform/installed-versions.ts";
import { runTool } from "../../platform/run.ts";
import { checkRoleName, joinRole } from "../../service/domain/joining.ts";
import { runnerOf } from "../callers.ts";
import { keepPath, setImage } from "./containers/change.ts";
import { convertRole } from "./containers/convert.ts";
import { NewContainers } from "./containers/create.ts";
import { withoutSecretValues } from "./containers/secrets.ts";
import { updateRole } from "./containers/update.ts";
import { nodeOfFirstStart, refuseDataOnDownNodes, startWithData } from "./first-data.ts";
import type { Handlers } from "./handlers.ts";
import { planDisk } from "./pools/disks.ts";
import { adviceOnOccupants, refuseOccupied } from "./prepared-roles.ts";
import { reloadRole } from "./reload.ts";
import { createReplicatedRole } from "./replicas/create.ts";
import { takeOverRole } from "./take-over.ts";
import { adviceToFix, leaveToCluster } from "./units.ts";
import type { Work } from "./work.ts";

/** `role create`: a role with its address, its disks and what it runs. */

type Input = InputOf<"role create">;

const SYSTEMD_LIMIT_MS = 30_000;

export const roleHandlers: Handlers<keyof typeof roleProcedures> = {
  "role create": createRole,
  "role take-over": takeOverRole,
  "role update": updateRole,
  "role set-image": setImage,
  "role keep": keepPath,
  "role convert": convertRole,
  "role reload": reloadRole,
};

/** All or nothing: a refusal leaves no half of a role behind, whose name would then be taken. */
async function createRole(work: Work, input: Input): Promise<ProcedureOutcome> {
  const { name, unit, ou, fix = false } = input;
  if (isReplicated(input)) return createReplicatedRole(work, input);
  const disks = (input.disks ?? []).map((word) => ({ kind: "resource", name: readRoleDisk(word).name }) as const);
  await work.lock(disks, "running");
  const containers = new NewContainers(work, input);
  const facts = await factsFor(work, input, containers);
  const { role: planned, disk: wantedDisk, commands: creation, start } = planRole(work.state, input, facts);
  const role = planned!;
  refuseDataOnDownNodes(work, role);
  const all = containers.withRecord(creation);
  const joinsDomain = await checkDomain(work, role, input);
  // Nothing is made that could not be started.
  if (start !== null) work.refuseClusterHold();
  if (unit !== undefined && !fix)
    work.undo(() => adviceToFix(work, unit), "The nodes could not be asked about the service.");
  // A service that still runs on the nodes is refused until the fix, so only that check has to wait.
  const checked = fix ? [...all.slice(0, -1), { ...all.at(-1)!, force: true } as Command] : all;
  const disk = wantedDisk && (await planDisk(work, wantedDisk));
  const rehearse = (commands: readonly Command[]) =>
    work.rehearse(disk === null ? commands : [disk.command, ...commands], { examine: disk?.canBeExamined });
  const rehearsed = work.dryRun && start !== null ? [...checked, start] : checked;
  const plan = await rehearse(rehearsed).catch((error: unknown) => refuseOccupied(work, all, error));
  await containers.prepare(role);
  if (work.dryRun) await containers.fill(role);
  if (fix) await leaveToCluster(work, [unit!]);
  const node = await nodeOfFirstStart(work, role);
  const next = [...(await adviceOnOccupants(work, name, all, fix)), ...adviceOn(role)];
  if (work.dryRun) {
    const outcome = work.outcome(name, { plan, next });
    return role.containers ? withoutSecretValues(outcome) : outcome;
  }
  if (fix) await rehearse(all);
  const last = all.at(-1)!;
  const creates = last.verb === "resource.create" && !joinsDomain && !role.containers ? last.name : undefined;
  if (all.length > 1) await work.recordOperation({ name: "role create", subject: name, creates });
  await disk?.create();
  await create(work, name, all);
  await containers.fill(role);
  if (joinsDomain) {
    const { object, warnings } = await joinRole(work.facade, name, {
      ou,
      isDryRun: false,
      run: runnerOf(work.request),
    });
    work.step(`Join the domain as ${object}`);
    for (const warning of warnings) work.warn(`Warning: ${warning}`);
  }
  // It has not started yet, so this moves nothing. If the node cannot host the role, the creation is undone.
  if (node !== null && (await work.reader.ask("role show", name)).ownerNode !== node)
    await work.command({ verb: "group.move", group: name, node });
  work.keep();
  work.remains(`The role was created. To start it: ${muster`role start ${name}`}`);
  const pending = start === null ? undefined : await startWithData(work, role, start, node);
  return work.outcome(name, { message: `Created role '${name}'.`, next, pending });
}

async function factsFor(work: Work, input: Input, containers: NewContainers): Promise<RoleFacts> {
  const place = freePlace(work.state, input);
  const [postgresql] = installedVersions(POSTGRESQL_ROOT, "bin/postgres");
  const type = agentTypeFor(input);
  const agent = type === undefined ? undefined : (await work.reader.ask("type show", type)).privateProperties;
  // Each instance is a server of its own. At the previous level, a role cannot state that it wants local data.
  const isSingle = (input.instances ?? 1) === 1 && levelOf(work.state) >= LOCAL_DATA_LEVEL;
  const unit = input.unit !== undefined && isSingle ? await stateOfUnit(input.unit) : undefined;
  return { postgresql, agent, unit, ...(hasContainers(input) && (await containers.lookUp(place))) };
}

/** @returns undefined if this node has no systemd. The nodes report later whether they can run the unit */
async function stateOfUnit(unit: string): Promise<UnitState | undefined> {
  const args = ["show", "--property=StateDirectory,DynamicUser", "--", unit];
  const shown = await runTool("systemctl", args, SYSTEMD_LIMIT_MS).catch(() => null);
  if (shown?.code !== 0) return undefined;
  const names = /^StateDirectory=(.+)$/m.exec(shown.output)?.[1]?.split(" ") ?? [];
  return { names, hasDynamicUser: /^DynamicUser=yes$/m.test(shown.output) };
}

async function create(work: Work, name: string, [group, ...resources]: readonly Command[]): Promise<void> {
  await work.command(group!);
  // Deleting the role returns its disks to Available Storage.
  work.undo(
    () => work.command({ verb: "group.delete", group: name, force: true }),
    `The role remains incomplete. To remove it: ${muster`role delete ${name} --force`}`,
  );
  for (const command of resources) {
    const { note } = await work.command(command);
    if (command.verb === "resource.create" && note !== null) work.warn(note);
  }
}

/** Checks that a file server could join the domain of the cluster. @returns whether the role is to join one */
async function checkDomain(work: Work, role: NewRole, { domain = true, ou }: Input): Promise<boolean> {
  const { addresses, part } = role;
  const joined = domain && isFileServer(part?.type ?? "") ? (await work.reader.ask("cluster domain")).joined : null;
  if (joined === null && ou !== undefined)
    throw invalid("--ou", "it is for a file server of a cluster that is in a domain");
  if (joined === null || part === null) return false;
  // The nodes are asked whether they can run a member.
  const settings: PropertyBag = { ...part.settings, Domain: joined.domain, DomainWorkgroup: joined.workgroup };
  await work.rehearse(newRole({ ...role, part: { ...part, settings } }));
  const name = String(part.privateProperties["ServerName"] ?? settings["ServerName"]);
  await checkRoleName(work.facade, { name, addresses, ou });
  return true;
}

/** Advice on decisions that a known service leaves to the administrator. */
function adviceOn({ name, part }: NewRole): readonly string[] {
  const values = part?.privateProperties ?? {};
  if (part?.word === "database") return [adviceOnDatabase(name, { ...part.settings, ...values })];
  if (isFileServer(part?.type ?? ""))
    return ["To add a user and a share: muster share user add NAME, then muster share add NAME --write USERS"];
  if (part?.type === ISCSI_TARGET_SERVER) return ["To add a target: muster iscsi target add NAME --initiators IQN"];
  const known = serviceTemplateOf(String(values[SERVICE_NAME] ?? ""));
  return known?.advice.map((advice) => advice.replace("ROLE", quoteWord(name))) ?? [];
}
