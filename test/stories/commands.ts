import { assumedEvents, splitSteps } from "../../src/cli/hypotheses.ts";
import * as core from "../../src/core/index.ts";
import type { ClusterState } from "../../src/core/index.ts";
import { NO_TYPES, readCommands } from "../../src/model/commands/syntax.ts";
import type { KnownTypes } from "../../src/model/commands/syntax.ts";
import type { Hypothesis } from "../../src/model/explanations.ts";
import type { Command, CommandOf } from "../../src/model/inputs.ts";
import type { PropertyBag } from "../../src/model/properties/definition.ts";
import { FITNESSES } from "../../src/model/replicas/members.ts";
import type { ReplicaReport } from "../../src/model/replicas/members.ts";
import { builtInResourceTypes } from "../../src/model/resource-types.ts";
import type { ProtectionClass, WitnessKind } from "../../src/model/states.ts";
import type { DiskDriverName } from "../../src/model/storage/disks.ts";
import { VOLUME_ACCESS } from "../../src/model/storage/volumes.ts";

/** An administrator's commands in a story, in the words of the command line; and some that only programs send. */
export function parseCommand(args: readonly string[], state: ClusterState): Command {
  const [noun, verb, name = "", ...rest] = args;
  switch (`${noun} ${verb}`) {
    case "quorum set":
      return {
        verb: "quorum.set",
        witness: name === "none" ? null : { kind: name as WitnessKind, properties: Object.fromEntries(pairsOf(rest)) },
      };
    case "type register": {
      const type = { name, description: "", properties: {}, privateProperties: [] };
      return { verb: "type.register", type: { ...type, protection: rest[0] as ProtectionClass } };
    }
    case "disk add":
      return { verb: "disk.add", name, id: `id-of-${name}`, driver: (rest[0] ?? "plain") as DiskDriverName };
    case "volume add":
      return { verb: "volume.add", disk: name };
    case "node add":
      return { verb: "node.add", name };
    case "network discover":
      return discovery(name, pairsOf(rest));
    default: {
      const isPlain = noun === "resource" && verb === "create" && !args.includes("--type");
      const whole = isPlain ? [...args, "--type", "Generic Application"] : args;
      const [command] = readCommands(whole, typesOf(state));
      return command!.verb === "resource.create" ? withDefaults(command as CommandOf<"resource.create">) : command!;
    }
  }
}

/** The steps of a what-if. The command line needs a cluster to read commands, so they are read as in stories. */
export function parseHypotheses(args: readonly string[]): Hypothesis[] {
  return splitSteps(args).flatMap(
    (step) =>
      assumedEvents(step) ?? readCommands(step, NO_TYPES).map((command): Hypothesis => ({ what: "command", command })),
  );
}

/** `take`, `add NODE…` or `drop NODE…`, as the member on the node would ask for it now. */
export function ledgerRequest(node: string, [kind, ...nodes]: readonly string[], state: ClusterState): Command {
  const { role, ledger } = core.replicaSets(state)[0]!;
  const { generation, version } = ledger;
  const start = core.describeGroup(state, `${role.name}#primary`).generation;
  const change =
    kind === "take"
      ? ({ kind, start, copy: `${node}:a`, atLeast: 2 } as const)
      : { kind: kind as "add" | "drop", generation, version, copies: nodes.map((one) => `${one}:a`) };
  return { verb: "replica.ledger", id: role.id, node, lineage: 0, change };
}

/** `readable`, `position NUMBER`, or a fitness and its reason. */
export function replicaReport(node: string, [what, ...rest]: readonly string[]): ReplicaReport {
  const fitness = FITNESSES.find((one) => one === what) ?? "fit";
  return {
    copy: `${node}:a`,
    activity: what === "position" ? "waiting" : "following",
    fitness,
    problem: fitness === "fit" ? "" : rest.join(" "),
    position: what === "position" ? Number(rest[0]) : null,
    isReadable: what !== "fit" && fitness === "fit",
    restartFor: [],
    applied: "",
    refused: "",
  };
}

function pairsOf(args: readonly string[]): (readonly [string, string])[] {
  return args.map((word) => [word.slice(0, word.indexOf("=")), word.slice(word.indexOf("=") + 1)]);
}

/** `eth0=10.0.0.1/24,fd00::1/64 docker0=172.17.0.1/16 gateway=eth0 local=docker0` */
function discovery(node: string, pairs: readonly (readonly [string, string])[]): Command {
  const args = new Map(pairs);
  return {
    verb: "network.discover",
    node,
    interfaces: pairs
      .filter(([adapter]) => adapter !== "gateway" && adapter !== "local")
      .map(([adapter, addresses]) => ({
        adapter,
        hardwareAddress: "",
        addresses: addresses.split(","),
        defaultGateway: args.get("gateway") === adapter,
        ...(args.get("local") === adapter ? { isLocal: true } : {}),
      })),
  };
}

const NEEDED: Readonly<Record<string, PropertyBag>> = {
  "IP Address": { Address: "127.0.0.100" },
  [VOLUME_ACCESS]: {},
  "Virtual Machine": {
    Uuid: "00000000-0000-0000-0000-000000000001",
    MachineType: "pc-q35-7.2",
    Disks: ["disk0 source=rbd:vms/guest slot=8"],
  },
};

/** Most stories do not care about the settings of a resource, so the required ones have defaults. */
function withDefaults(command: CommandOf<"resource.create">): Command {
  if (!builtInResourceTypes.some(({ name }) => name === command.type)) return command;
  if (command.type === "Generic Service") return command;
  const needed = NEEDED[command.type] ?? { CommandLine: "program" };
  return { ...command, privateProperties: { ...needed, ...command.privateProperties } };
}

function typesOf(state: ClusterState): KnownTypes {
  return {
    privateProperties: (type) =>
      core.describeResourceTypes(state).find((one) => one.name.toLowerCase() === type.toLowerCase())?.privateProperties,
    typeOf: (resource) => core.describeResources(state).find((one) => one.name === resource)?.type,
  };
}
