import assert from "node:assert/strict";
import { test } from "node:test";
import { queries } from "../../../src/client/queries.ts";
import type { QueryName } from "../../../src/client/queries.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { PROCEDURE_NAMES } from "../../../src/model/procedures/index.ts";
import { newRole, programPart } from "../../../src/model/roles/new-role.ts";
import { readsOf, uncounted } from "../../support/state-reads.ts";
import { rows } from "./procedure-rows.ts";
import { inputOf } from "./rows.ts";
import type { Row } from "./rows.ts";
import { openSite } from "./site.ts";
import type { Site } from "./site.ts";
import { asStandby } from "./standby-rows.ts";

/** A request reads only what it concerns. Each is sent to clusters that differ in the number of unrelated roles. */

const SMALL = 3;
const STEP = 9;

/** The requests that have to read every role, with the reason. Their cost is at most in proportion. */
const READ_ALL_ROLES: Readonly<Record<string, RegExp>> = {
  "it describes all roles, or the health of the cluster":
    /^(muster status|query (cluster \w+(?<!responder)|(role|resource) list|backup status)|\w+ (join|leave)-domain)$/,
  "it describes the nodes, each with its roles": /^(query (node|usage) list|role set-image|disk fence-test)$/,
  "it rehearses the loss of a node, or empties one": /^(query role why|muster node drain .*)$/,
  "it places a role, and so adds up the load of each node":
    /^(role (create|convert)|cluster set-address|(replica|postgresql) .*|volume (add|remove)|muster role move .*)$/,
  "it starts or stops the whole site, or lists the addresses of its nodes":
    /^standby (token|promote|switchover|unpair)$/,
  "it does so for a primary": /^role take-over$/,
  "it checks that no other role has a path, a device, a name or a key prefix":
    /^(role keep|vm (?!set|wake).*|image remove|pool .*|iscsi target set|muster role (rename|delete) .*)$/,
  "it checks that for a disk": /^disk (add|adopt|create|replace|repair|snapshot .*)$/,
  "it finds the roles of a job, or of the backups in a target":
    /^backup (target (add|adopt|repair)|job add|run|cancel|delete|restore|undo|discard)$/,
};

interface Request {
  /** Before the site has any role. */
  readonly first?: Row["before"];
  readonly before?: Row["before"];
  send(site: Site): Promise<unknown>;
}

async function siteWith(roles: number, first: Request["first"]): Promise<Site> {
  const site = openSite();
  await first?.(site);
  // A real node keeps its events in files, and computes the risks in the background.
  const { events } = site.facade.history;
  const { list } = events;
  events.list = (query) => uncounted(() => list(query));
  const risks = site.facade.risks.bind(site.facade);
  site.facade.risks = () => uncounted(risks);
  for (let at = 0; at < roles; at++) {
    const name = `r${at}`;
    const part = programPart(["/bin/sleep", "1"], "/");
    for (const command of newRole({ name, addresses: [`192.0.2.${200 + at}`], port: null, part }))
      await site.facade.command(command);
    await site.facade.command({ verb: "group.online", group: name });
  }
  return site;
}

function check(name: string, { first, before, send }: Request): void {
  const readsWith = async (roles: number): Promise<number> => {
    const site = await siteWith(roles, first);
    await before?.(site);
    return readsOf(() => send(site));
  };
  test(name, async () => {
    const [small, medium] = [await readsWith(SMALL), await readsWith(SMALL + STEP)];
    const perRole = (medium - small) / STEP;
    if (!Object.values(READ_ALL_ROLES).some((pattern) => pattern.test(name)))
      return assert.ok(perRole < 1, `it reads ${perRole} rows for each unrelated role`);
    assert.ok(perRole >= 1, "it no longer reads all roles: remove it from READ_ALL_ROLES");
    // One read for each pair of roles would add STEP² here. Less comes from decisions that differ between the sizes.
    const bend = (await readsWith(SMALL + 2 * STEP)) - medium - (medium - small);
    assert.ok(bend < STEP ** 2, `the last ${STEP} roles cost ${bend} reads more than the ${STEP} before them`);
  });
}

for (const name of PROCEDURE_NAMES) {
  const good = (rows[name] as readonly Row[]).filter(({ error }) => error === undefined);
  // A cluster that has roles cannot become a standby.
  const ofStandby = good.find(({ before }) => before === asStandby);
  const row = ofStandby ?? good[0]!;
  const send: Request["send"] = ({ client }) => client.procedure(name, inputOf(name, row) as never);
  check(name, { [ofStandby ? "first" : "before"]: row.before, send });
}

/** What the queries ask about, by the parameter in their path. A site has no objects of the other kinds. */
const SUBJECTS: Readonly<Record<string, string>> = { group: "r1", resource: "r1 program", node: "n1" };

for (const [name, { path }] of Object.entries(queries)) {
  const subject = SUBJECTS[/:(\w+)/.exec(path)?.[1] ?? ""] ?? "1";
  check(`query ${name}`, {
    send: ({ client }) =>
      client.ask(name as QueryName, subject).catch(({ code }) => assert.notEqual(code, "MUSTER_INTERNAL")),
  });
}

for (const line of [
  "role show r1",
  "role stop r1",
  "role stop r1 --dry-run",
  "role start r1",
  "role restart r1",
  "role move r1",
  "role set r1 Priority=3000",
  "role rename r1 other",
  "role delete r1 --force",
  "resource show 'r1 program'",
  "resource set 'r1 program' StopTimeout=5s",
  "resource set 'r1 address' Address=192.0.2.9",
  "resource stop 'r1 program'",
  "resource restart 'r1 program'",
  "kv set key value",
  "node drain n1",
  "status",
])
  check(`muster ${line}`, { send: (site) => site.muster(parseCommandLine(line)) });
