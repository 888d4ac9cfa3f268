import {
  agentTypeOf,
  changeOfFileServer,
  describeResourceIfAny,
  describeResourceTypes,
  describeResourcesOf,
  isPrepared,
  keptProperties,
  nodeNames,
  pathsOfRole,
  pathsThatFollow,
  refusalOfLocalData,
  resourceOfDisk,
  resourceOfVolume,
  staysIncomplete,
  valuesAfter,
  whyNowhere,
  withWholeFields,
} from "../../core/index.ts";
import type { ClusterState, ExaminationResult } from "../../core/index.ts";
import { MusterError } from "../../model/errors.ts";
import type { Command } from "../../model/inputs.ts";
import { parseCommandLine } from "../../model/parsing/command-line.ts";
import { wholeTypeName } from "../../model/roles/agents.ts";
import type { MonitorHost } from "../../monitor/contract.ts";
import { Probe } from "../../platform/probe.ts";
import type { Examination } from "../peers/payloads.ts";

export interface Proposed extends Examination {
  readonly name: string;
  /** Names of its possible owners. */
  readonly nodes: readonly string[];
  /** The nodes excluded by another resource of its role, with the reason. */
  readonly excluded: ReadonlyMap<string, string>;
  /** Why it is refused whatever the nodes answer. */
  readonly refusal?: MusterError | null;
}

type AskNode = (node: string, examination: Examination) => Promise<ExaminationResult | null>;

/** The answer of this node. */
export async function examineHere(
  monitor: Pick<MonitorHost, "examine">,
  { before, after, scoreCommand = "", ...about }: Examination,
): Promise<ExaminationResult> {
  // Without its program every instance would decline. Only a whole path means the same here as in the resource.
  const [program = ""] = parseCommandLine(scoreCommand, "ScoreCommand");
  const probe = new Probe(undefined, about.following);
  const missing = program.startsWith("/") ? await probe.whyNoProgram(program, "/", process.env["PATH"]) : null;
  if (missing !== null) return { before: null, after: `ScoreCommand: ${missing}` };
  const problem = await monitor.examine({ ...about, privateProperties: after });
  if (problem === undefined) return { before: null, after: null, isUnfinished: true };
  if (problem === null || before === null) return { before: null, after: problem };
  return { before: (await monitor.examine({ ...about, privateProperties: before })) ?? null, after: problem };
}

/**
 * A resource that no node could run is refused when it is made, and so is a change that leads there.
 *
 * @throws MusterError MUSTER_RUNS_NOWHERE
 */
export async function refuseNowhere(proposed: Proposed, ask: AskNode): Promise<void> {
  const { name, nodes, excluded, refusal, ...examination } = proposed;
  if (refusal) throw refusal;
  const findings = new Map<string, ExaminationResult>();
  const find = async (node: string): Promise<ExaminationResult | null> => {
    const reason = excluded.get(node);
    if (reason === undefined) return ask(node, examination);
    return { before: examination.before === null ? null : reason, after: reason };
  };
  await Promise.all(
    nodes.map(async (node) => {
      const finding = await find(node);
      if (finding !== null) findings.set(node, finding);
    }),
  );
  const reasons = whyNowhere(nodes, findings);
  if (reasons !== null) throw new MusterError("MUSTER_RUNS_NOWHERE", { name, reasons });
}

/** The examination that a command needs; null = none, or the command is forced. */
export function proposedBy(state: ClusterState, given: Command): Proposed | null {
  // The disk's file system is not checked yet.
  if (given.verb === "disk.add") return proposedBy(state, resourceOfDisk(given, "-"));
  if (given.verb === "volume.add") return proposedBy(state, resourceOfVolume(given));
  if (given.verb === "share.add") return proposedBy(state, changeOfFileServer(state, given));
  const command = given.verb === "resource.set" ? withWholeFields(state, given) : given;
  if ((command.verb === "resource.create" || command.verb === "resource.set") && staysIncomplete(state, command))
    return null;
  const score = "properties" in command ? command.properties?.["ScoreCommand"] : undefined;
  const scored = typeof score === "string" ? { scoreCommand: score } : {};
  if (command.verb === "resource.create" && command.force !== true) {
    const type = describeResourceTypes(state).find((known) => isCalled(known.name, wholeTypeName(command.type)));
    if (type === undefined) return null;
    const group = state.groupIdNamed(String(command.group)) ?? "";
    const after = valuesAfter(state, command);
    return {
      name: command.name,
      ...typeOf(state, type.name),
      nodes: nodesOf(state, command.possibleOwners ?? null),
      excluded: excludedBy(state, command.group, null),
      following: pathsOfRole(state, group),
      refusal: refusalOfLocalData(state, { type: type.name, group, privateProperties: after }),
      ...scored,
      ...(isPrepared(state, group) && { isPrepared: true }),
      before: null,
      after,
    };
  }
  if (command.verb !== "resource.set" || command.force === true) return null;
  if (command.privateProperties === undefined && command.possibleOwners === undefined && score === undefined)
    return null;
  const resource = describeResourceIfAny(state, String(command.resource));
  if (resource === undefined) return null;
  const { id, name, type, group } = resource;
  const { kept } = keptProperties(state, command);
  const hasNewOwners = command.possibleOwners !== undefined;
  return {
    name,
    ...typeOf(state, type),
    nodes: nodesOf(state, hasNewOwners ? command.possibleOwners : resource.possibleOwners),
    excluded: excludedBy(state, group, id),
    following: pathsThatFollow(state, state.tables.resources.get(id)!),
    ...scored,
    ...(isPrepared(state, state.tables.resources.get(id)!.group) && { isPrepared: true }),
    // With different nodes, the previous result is irrelevant.
    before: hasNewOwners ? null : kept,
    after: valuesAfter(state, command),
  };
}

function typeOf(state: ClusterState, type: string): Pick<Examination, "type" | "record"> {
  const record = agentTypeOf(state, type);
  return record === undefined ? { type } : { type, record };
}

/** A role only runs on nodes that may run all its resources. @param self the resource that is asked about */
function excludedBy(state: ClusterState, role: string, self: string | null): Map<string, string> {
  const others = describeResourcesOf(state, String(role)).filter(({ id }) => id !== self);
  return new Map(
    nodeNames(state).flatMap((name) => {
      const other = others.find(({ possibleOwners }) => possibleOwners?.includes(name) === false);
      return other === undefined ? [] : [[name, `it is not a possible owner of '${other.name}'`]];
    }),
  );
}

function nodesOf(state: ClusterState, names: readonly string[] | null): string[] {
  return state.nodeIds().flatMap((id) => {
    const { name } = state.tables.nodes.get(String(id))!;
    return names === null || names.some((one) => isCalled(name, one) || String(id) === one) ? [name] : [];
  });
}

function isCalled(name: string, wanted: string): boolean {
  return name.toLowerCase() === String(wanted).toLowerCase();
}
