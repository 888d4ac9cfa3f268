import type { Command as Program } from "commander";
import { ClusterClient } from "../client/cluster-client.ts";
import type { Command } from "../model/commands/index.ts";
import { MusterError, invalid } from "../model/errors.ts";
import type { Hypothesis } from "../model/explanations.ts";
import type { ProcedureOutcome } from "../model/procedures/declaration.ts";
import type { InputOf, OutcomeOf, ProcedureName } from "../model/procedures/index.ts";
import type { ProcedureOptions } from "../model/procedures/request.ts";
import { isReplicated } from "../model/roles/workloads.ts";
import { withClient } from "./connect.ts";
import { run } from "./run.ts";

/** The syntax of what-if scenarios. Several are joined with "then". */
export const HYPOTHESES: readonly (readonly [string, string])[] = [
  ["node NODE[,NODE…] down | up", "the nodes are lost at the same moment, or are back"],
  ["node NODE[,NODE…] cut", "the network is cut between them and all others"],
  ["service NODE fails", "its Cluster Service is killed or hangs, and the machine keeps running"],
  ["cable NODE NETWORK cut", "the node loses a network. NETWORK may also be its adapter or bridge"],
  ["path NODE DISK lost", "the node loses one path to a cluster disk"],
  ["storage NAME lost [on NODE]", "all nodes, or one, lose the storage of a disk or volume"],
  ["witness lost | back", "the witness does not answer, or answers again"],
  ["resource RESOURCE fails", "the resource fails where it runs"],
  ["clients ROLE blocked", "the firewall of the role's node begins to drop its clients"],
  ["any command, for example: role move web --to n2", "an administrator runs it"],
];

/** The context for running a command as a what-if step. */
export interface Rehearsing {
  /** Creates the muster command: its own parser reads each step. */
  readonly create: (noun?: string) => Program;
  /** The options of `what-if` itself, such as which cluster to ask. */
  readonly options: object;
}

/**
 * @returns null if the only step is a command that concerns a machine or load balancing, and has shown its own dry run
 * @throws MusterError naming the part that is not understood
 */
export async function parseHypotheses(args: readonly string[], rehearsing: Rehearsing): Promise<Hypothesis[] | null> {
  const steps = splitSteps(args);
  const all: Hypothesis[] = [];
  for (const step of steps) {
    const found = assumedEvents(step) ?? (await commandsOf(step, rehearsing));
    if (found === null && steps.length === 1) return null;
    if (found === null) throw invalid("what-if", `'${step.join(" ")}' cannot be combined with other steps`);
    all.push(...found);
  }
  return all;
}

/** The words of each step. */
export function splitSteps(args: readonly string[]): string[][] {
  const steps: string[][] = [[]];
  for (const word of args) {
    if (word.toLowerCase() === "then") steps.push([]);
    else steps.at(-1)?.push(word);
  }
  return steps;
}

/** @returns null if the words are not about something that happens to the cluster */
export function assumedEvents(args: readonly string[]): Hypothesis[] | null {
  const [noun = "", name = "", what = "", ...rest] = args;
  if (noun === "cable" && rest.join() === "cut") return [{ what: "cableCut", node: name, network: what }];
  if (noun === "path" && rest.join() === "lost") return [{ what: "pathLost", node: name, disk: what }];
  if (noun === "storage" && what === "lost") {
    if (rest.length === 0) return [{ what: "storageLost", storage: name }];
    if (rest.length === 2 && rest[0] === "on") return [{ what: "storageLost", storage: name, node: rest[1]! }];
  }
  if (args.length === 2 && noun === "witness" && (name === "lost" || name === "back"))
    return [{ what: "witness", state: name }];
  if (args.length === 3) {
    const nodes = name.split(",");
    if (noun === "service" && what === "fails") return [{ what: "serviceFails", node: name }];
    if (noun === "clients" && what === "blocked") return [{ what: "clientsBlocked", role: name }];
    if (noun === "resource" && (what === "fails" || what === "fail"))
      return [{ what: "resourceFails", resource: name }];
    if (noun.startsWith("node") && what === "cut") return [{ what: "networkCut", nodes }];
    if (noun.startsWith("node") && what === "down")
      return [nodes.length === 1 ? { what: "nodeDown", node: name } : { what: "nodesDown", nodes }];
    if (noun.startsWith("node") && what === "up") return nodes.map((node) => ({ what: "nodeUp", node }));
  }
  return null;
}

/** Aborts a command at the point where it would ask for its plan. */
class Collected extends Error {
  readonly steps: readonly Hypothesis[];

  constructor(steps: readonly Hypothesis[]) {
    super("the steps of a what-if");
    this.steps = steps;
  }
}

class CollectingClient extends ClusterClient {
  override command(command: Command): Promise<never> {
    return this.whatIf([{ what: "command", command }]);
  }

  /** A procedure whose dry run has no plan shows that dry run, and cannot be combined with other steps. */
  override async procedure<Name extends ProcedureName>(
    name: Name,
    input: InputOf<Name>,
    options?: ProcedureOptions,
  ): Promise<OutcomeOf<Name>> {
    const role = name === "role create" ? (input as InputOf<"role create">) : undefined;
    // An earlier step may free the name or the address, so the dry run of the service could refuse it. But only the
    // service can place a new disk, or choose the first primary.
    if (role !== undefined && isReplicated(role)) return super.procedure(name, input, options);
    if (role !== undefined && role.sizeBytes === undefined) {
      const { plannedCommands } = await import("./planned-role.ts");
      return this.whatIf((await plannedCommands(this, role)).map((command) => ({ what: "command", command })));
    }
    const outcome = await super.procedure(name, input, options);
    const { commands } = outcome as ProcedureOutcome;
    if (commands === undefined) return outcome;
    return this.whatIf(commands.map((command) => ({ what: "command", command: command as Command })));
  }

  override whatIf(steps: readonly Hypothesis[]): Promise<never> {
    return Promise.reject(new Collected(steps));
  }
}

/** Runs the command as a dry run. @returns what it would send; null if it has finished without sending anything */
async function commandsOf(
  args: readonly string[],
  { create, options }: Rehearsing,
): Promise<readonly Hypothesis[] | null> {
  const notUnderstood = invalid(
    "what-if",
    `'${args.join(" ")}' is not understood; write ${HYPOTHESES.map(([form]) => form).join("; ")}`,
  );
  if (args.length === 0) throw notUnderstood;
  // Not as a word: after an option that lacks its value, --dry-run would be taken for that value.
  const asDryRun = (noun?: string): Program =>
    create(noun).hook("preAction", (_program, command) => {
      if (!command.options.some(({ long }) => long === "--dry-run")) throw notUnderstood;
      for (const [name, value] of Object.entries({ ...options, dryRun: true })) command.setOptionValue(name, value);
    });
  try {
    await withClient(CollectingClient, () => run(args, asDryRun));
    return null;
  } catch (error) {
    const { cause, details } = MusterError.from(error);
    if (cause instanceof Collected) return cause.steps;
    throw details["unknown"] === "command" ? notUnderstood : error;
  }
}
