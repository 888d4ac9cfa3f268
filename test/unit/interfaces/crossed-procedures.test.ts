import assert from "node:assert/strict";
import { test } from "node:test";
import type { ApiClient } from "../../../src/client/api-client.ts";
import type { Declaration } from "../../../src/model/commands/declaration.ts";
import { commands } from "../../../src/model/commands/index.ts";
import type { Command } from "../../../src/model/commands/index.ts";
import { requestOf } from "../../../src/model/commands/request.ts";
import { MusterError } from "../../../src/model/errors.ts";
import type { Procedure } from "../../../src/model/procedures/declaration.ts";
import { PROCEDURE_NAMES, procedures } from "../../../src/model/procedures/index.ts";
import type { ProcedureName } from "../../../src/model/procedures/index.ts";
import { sendProcedure } from "../../../src/model/procedures/request.ts";
import { AVAILABLE_STORAGE } from "../../../src/model/storage/disks.ts";
import { casesOf } from "../../support/sample.ts";
import { holdAt } from "./holding.ts";
import { rows } from "./procedure-rows.ts";
import type { Row } from "./rows.ts";
import { inputOf } from "./rows.ts";
import { openSite } from "./site.ts";
import type { Site } from "./site.ts";

/**
 * Every procedure, held before each of its steps, meets every request that names its role. One of them is refused and
 * changes nothing, or both succeed. Both lists come from the declarations, so a new command or procedure joins.
 */

type Values = Readonly<Record<string, unknown>>;

/** The role of a held procedure, and its parts. An unused disk has no role. */
interface Subject {
  readonly role: string | undefined;
  readonly resources: readonly string[];
}

interface Request {
  readonly title: string;
  readonly send: (site: Site) => Promise<unknown>;
  /** Only for a hold, which passes every lock. The procedure would wait for this. */
  readonly release?: Command;
}

const ROLE_FIELDS = ["group", "role", "volume"];
const VALUES: Values = { name: "other", node: "n2", force: true, isOnHold: true, type: "Generic Application" };
/** Besides the form with only the fields that it needs. */
const VARIANTS: Readonly<Record<string, readonly Values[]>> = {
  "group.set": [{ name: "renamed" }, { properties: { Description: "changed" } }],
  "resource.set": [{ name: "renamed" }, { properties: { Description: "changed" } }],
  "group.move": [{ node: "n1" }, { node: "n2" }],
};

/** The node does not wait for the lock, and so answers with its refusal. */
const sendAtOnce =
  ({ client }: Site): ApiClient["send"] =>
  (method, path, options) =>
    client.send(method, `/v1${path}`, { ...options, headers: { prefer: "wait=0" } });

const goodRows = (name: ProcedureName): Row[] => (rows[name] ?? []).filter(({ error }) => error === undefined);

/** The ways in which a request with these fields can name the subject. */
function namings(fields: object, { role, resources }: Subject): Values[] {
  const ofRole = ROLE_FIELDS.filter((field) => field in fields && role !== undefined).slice(0, 1);
  const ofParts = "resource" in fields ? resources.map((resource) => ({ resource })) : [];
  return [...ofRole.map((field) => ({ [field]: role })), ...ofParts];
}

function commandsOn(subject: Subject): Request[] {
  return Object.entries<Declaration>(commands).flatMap(([verb, { api, fields }]) => {
    const needed = Object.keys(fields).filter((field) => !fields[field]!.isOptional || field === "force");
    const base = Object.fromEntries(needed.map((field) => [field, VALUES[field] ?? AVAILABLE_STORAGE]));
    return (api === null ? [] : namings(fields, subject)).flatMap((naming) =>
      (VARIANTS[verb] ?? [{}]).map((variant) => {
        const { method, path, ...rest } = requestOf({ ...base, ...naming, ...variant, verb } as Command);
        return {
          title: `${verb} ${JSON.stringify({ ...naming, ...variant })}`,
          send: (site: Site) => sendAtOnce(site)(method, path, rest),
          ...(verb.endsWith(".hold") && { release: { verb, ...naming, isOnHold: false } as Command }),
        };
      }),
    );
  });
}

function proceduresOn(subject: Subject): Request[] {
  return PROCEDURE_NAMES.flatMap((name) => {
    const { fields, subject: declared }: Procedure = procedures[name];
    // For `vm create`, a volume is only a place.
    const own = Object.keys(fields).filter((field) => field !== "volume" || declared?.kind === "volume");
    const input = inputOf(name, goodRows(name)[0]!);
    return namings(Object.fromEntries(own.map((field) => [field, true])), subject).map((naming) => ({
      title: `${name} ${JSON.stringify(naming)}`,
      send: (site: Site) => sendProcedure(sendAtOnce(site), name, { ...input, ...naming } as never),
    }));
  });
}

/** From what the request names and from what it has locked, so that a missing lock hides nothing. */
function subjectOf({ facade }: Site, input: object): Subject {
  const state = facade.state();
  const { groups, resources, locks } = state.tables;
  const fields = [...ROLE_FIELDS, "resource", "as", "name"];
  const names = [...fields.flatMap((field) => (input as Values)[field] ?? []).map(String), ...locks.keys()];
  for (const name of names) {
    const resource = resources.get(state.resourceIdNamed(name) ?? name);
    const role = groups.get(state.groupIdNamed(name) ?? resource?.group ?? name);
    if (role === undefined) continue;
    if (role.name === AVAILABLE_STORAGE) return { role: undefined, resources: [resource!.name] };
    const parts = resources.keys().filter((id) => resources.get(id)!.group === role.id);
    return { role: role.name, resources: parts.map((id) => resources.get(id)!.name) };
  }
  return { role: undefined, resources: [] };
}

const errorOf = (work: Promise<unknown>): Promise<MusterError | null> => work.then(() => null, MusterError.from);

/** @returns null if the procedure has no such step */
async function begin(name: ProcedureName, row: Row, number: number) {
  const site = openSite();
  await row.before?.(site);
  const hold = holdAt(site, (_step, at) => at === number);
  const outcome = errorOf(site.client.procedure(name, inputOf(name, row) as never));
  const step = await Promise.race([hold.reached, outcome]);
  if (typeof step === "string") return { site, step, finish: () => (hold.release(), outcome) };
  assert.ifError(step);
  return null;
}

/** Refused requests share one run. @returns the pairs that break the rule; null = there is no such step */
async function cross(name: ProcedureName, row: Row, number: number): Promise<string[] | null> {
  let run = await begin(name, row, number);
  if (run === null) return null;
  const subject = subjectOf(run.site, row.input);
  const broken: string[] = [];
  for (const { title, send, release } of [...commandsOn(subject), ...proceduresOn(subject)]) {
    const { site, step, finish } = (run ??= (await begin(name, row, number))!);
    const pair = `${name} before ${step}, and ${title}`;
    const before = site.summary();
    const refusal = await errorOf(send(site));
    if (release && refusal?.code === "MUSTER_ROLE_BUSY") broken.push(`${pair}: it has not passed the lock`);
    if (refusal !== null && site.summary() === before) continue;
    if (refusal !== null) broken.push(`${pair}: refused after a change: ${refusal.message}`);
    if (release) await site.client.command(release);
    const accepted = site.summary();
    const failure = await finish();
    if (failure !== null && site.summary() !== accepted) broken.push(`${pair}: accepted, and then: ${failure.message}`);
    assert.deepEqual(site.facade.state().tables.locks.keys(), [], pair);
    run = null;
  }
  assert.ifError((await run?.finish()) ?? null);
  return broken;
}

for (const name of casesOf(PROCEDURE_NAMES))
  test(`${name} meets every request that names its role`, async () => {
    const broken: string[] = [];
    for (const row of goodRows(name))
      for (let number = 0, found; (found = await cross(name, row, number)) !== null; number++) broken.push(...found);
    assert.deepEqual(broken, []);
  });
