import { dirname } from "node:path";
import { describeNodes, describeRole, findReplicaSet, isComplete } from "../../../core/index.ts";
import { invalid, notNow } from "../../../model/errors.ts";
import type { DatabaseFacts, UpgradeOrder } from "../../../model/replicas/postgresql-orders.ts";
import { TABLESPACE_REMEDY } from "../../../model/replicas/postgresql-tablespaces.ts";
import { POSTGRESQL_SERVER } from "../../../model/replicas/postgresql.ts";
import { duration } from "../../../model/text/durations.ts";
import { muster } from "../../../model/text/quote.ts";
import { roundedSize } from "../../../model/text/sizes.ts";
import { openResource } from "../../../service/admission/secret-values.ts";
import { examineOn } from "../examine.ts";
import type { Work } from "../work.ts";
import { requireServing } from "./server.ts";
import type { RoleServer } from "./server.ts";

/** The checks and notices of `postgresql upgrade` before it changes anything. */

export interface Target {
  readonly from: number;
  readonly to: number;
  readonly programs: string;
}

/** For the preview, which names it. */
const BYTES_PER_SECOND = 100 * 1_024 ** 2;
/** The catalogs and the first log segments of the new version. */
const NEW_FILES_BYTES = 256 * 1_024 ** 2;
/** pg_upgrade repeats its check, and then dumps and restores the schema. */
const PAUSE_PER_CHECK = 3;

/** @returns the order for the job that copies @throws MusterError with every problem that the nodes have found */
export async function checkUpgrade(work: Work, server: RoleServer, target: Target, losesSlots: boolean) {
  const { name, resource, local, isReplicated } = server;
  const node = requireServing(server);
  const role = describeRole(work.state, name);
  if (role.restartPending !== undefined)
    throw notNow(`Role '${name}' has changes that wait for a restart.`, muster`role restart ${name}`);
  const refuse = (problems: readonly string[]) =>
    notNow(
      `Role '${name}' cannot be upgraded.\n${problems.join("\n")}`,
      "Nothing was changed. Fix that, and repeat it.",
    );
  const { result: facts, problem } = await work.on(node, "postgresql.facts", local);
  if (problem !== undefined) throw refuse([`On ${node}: ${problem}.`]);
  if (facts.hasTablespaces) throw invalid("group", `it has tablespaces. ${TABLESPACE_REMEDY}`);
  if (facts.unsyncedTables === undefined) throw refuse([`${node} runs an older release of Muster. Update it first.`]);
  if (facts.unsyncedTables.length > 0)
    throw refuse([`A subscription has not finished its first copy of ${facts.unsyncedTables.join(", ")}.`]);
  const set = isReplicated ? findReplicaSet(work.state, name) : null;
  const hasReplica = set?.members.some((one) => one.node !== node && isComplete(work.state, set, one)) === true;
  const nodes = set?.members.map((one) => one.node) ?? ownersOf(work, server);
  const space = (one: string) => {
    const bytes = NEW_FILES_BYTES + (one === node && hasReplica ? 0 : facts.bytes);
    return isReplicated || one === node ? { directory: dirname(local.data), bytes } : null;
  };
  const found = await Promise.all(nodes.map((one) => problemOn(work, one, server, target, facts, space(one))));
  if (found.some((one) => one !== null))
    throw refuse(found.flatMap((one, at) => (one ? `On ${nodes[at]}: ${one}.` : [])));
  refuseLossOfSlots(facts, target, losesSlots);
  const { privateProperties: values } = openResource(work.state, work.facade.secrets, resource);
  const settings = isReplicated ? ((values["Settings"] ?? []) as readonly string[]) : null;
  const order: UpgradeOrder & { owner: string } = {
    server: local,
    newPrograms: target.programs,
    settings,
    owner: facts.owner,
  };
  const checked = await work.on(node, "postgresql.checkUpgrade", order);
  if (checked.problem !== undefined) throw refuse([`On ${node}: ${checked.problem}`]);
  work.step(`Check the programs, extensions and space on ${nodes.join(", ")}, and run pg_upgrade --check`);
  stateEffects(work, facts, { checkMs: checked.result, hasReplica, minimumCopies: set?.minimumCopies ?? null });
  return order;
}

function ownersOf(work: Work, { resource: { possibleOwners } }: RoleServer): string[] {
  const nodes = describeNodes(work.state);
  return nodes.filter(({ id }) => possibleOwners?.includes(Number(id)) ?? true).map(({ name }) => name);
}

async function problemOn(
  work: Work,
  node: string,
  { resource, isReplicated }: RoleServer,
  { to: version, programs, from }: Target,
  { extensions, columnOptions }: DatabaseFacts,
  space: { readonly directory: string; readonly bytes: number } | null,
): Promise<string | null> {
  const order = { programs, version, extensions, columnOptions, space };
  const { problem } = await work.on(node, "postgresql.checkNode", order);
  if (problem !== undefined || !isReplicated) return problem ?? null;
  const before = resource.privateProperties;
  const after = { ...before, Version: version, Programs: programs, UpgradedFrom: from };
  const answer = await examineOn(work, node, { type: POSTGRESQL_SERVER, before, after });
  return answer === null ? "it does not answer" : answer.after;
}

/** pg_upgrade takes over logical slots, and only from version 17 on. */
function refuseLossOfSlots({ slots }: DatabaseFacts, { from }: Target, isAccepted: boolean): void {
  const idle = slots.find(({ isLogical, isActive }) => from >= 17 && isLogical && !isActive);
  if (idle !== undefined)
    throw notNow(
      `The replication slot '${idle.name}' has no client. pg_upgrade fails unless one has read all of it.`,
      "Start its client, or drop the slot.",
    );
  const lost = slots.filter(({ isLogical }) => !isLogical || from < 17).map(({ name }) => `'${name}'`);
  if (lost.length > 0 && !isAccepted)
    throw notNow(
      `The upgrade would lose the replication slots ${lost.join(", ")}. Their clients would need new ones.`,
      "To accept that, add --lose-slots.",
    );
}

interface Circumstances {
  readonly checkMs: number;
  readonly hasReplica: boolean;
  /** null = the role is on a cluster disk. */
  readonly minimumCopies: number | null;
}

function stateEffects(work: Work, facts: DatabaseFacts, { checkMs, hasReplica, minimumCopies }: Circumstances): void {
  const about = (ms: number): string => `about ${duration(Math.ceil(ms / 1_000) * 1_000)}`;
  const copyMs = (1_000 * facts.bytes) / BYTES_PER_SECOND;
  const waitsForCopy = (minimumCopies ?? 1) > 1;
  const pauseMs = PAUSE_PER_CHECK * checkMs + (hasReplica ? 0 : copyMs) + (waitsForCopy ? copyMs : 0);
  const copies = waitsForCopy
    ? ", including the copy for a replica (MinimumCopies)"
    : `. Then the role has one copy for ${about(copyMs)}`;
  work.warn(
    `Estimate: clients are disconnected for ${about(pauseMs)}${minimumCopies === null ? "" : copies}. ` +
      `That assumes that its ${roundedSize(facts.bytes)} are copied at ${roundedSize(BYTES_PER_SECOND)}/s.`,
  );
  if (facts.isArchiving)
    work.warn(
      "The write-ahead log of the new version cannot be applied to earlier base backups. " +
        "After the upgrade, make a new base backup for your archive.",
    );
  const extensions = facts.extensions.filter((name) => name !== "plpgsql");
  if (extensions.length > 0)
    work.warn(`Extensions keep their versions until you run ALTER EXTENSION … UPDATE: ${extensions.join(", ")}.`);
}
