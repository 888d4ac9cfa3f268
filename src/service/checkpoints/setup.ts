import type { Engine } from "../../consensus/engine/contract.ts";
import type { CommandOutcome } from "../../consensus/node/environment.ts";
import type { ClusterNode } from "../../consensus/node/node.ts";
import { Sealing } from "../../drivers/checkpoints/sealing.ts";
import { CheckpointStore } from "../../drivers/checkpoints/store.ts";
import type { ErrorBody } from "../../model/errors.ts";
import type { Member, NodeId } from "../../model/identifiers.ts";
import type { Command } from "../../model/inputs.ts";
import { sleepMs, withinMs } from "../../platform/clock.ts";
import type { KeySource } from "../../platform/key-ring.ts";
import { clusterPaths } from "../directory/cluster-files.ts";
import type { ClusterConfiguration } from "../directory/cluster-files.ts";
import type { RpcArguments, RpcMethod } from "../peers/rpc.ts";
import { askNode } from "../peers/rpc.ts";
import type { IncarnationFiles } from "./monitor-with-files.ts";
import { ResourceFiles } from "./resource-files.ts";

/** The interface to an incarnation. Its parts exist by the time they are used. */
interface FilesHost {
  readonly member: Member;
  readonly node: ClusterNode;
  readonly engine: Engine;
  readonly over: boolean;
}

const COMMAND_LIMIT_MS = 10_000;
const BUSY_PAUSE_MS = 250;

/** The files that follow resources, for one incarnation of the service. */
export function createResourceFiles(
  directory: string,
  keys: KeySource,
  { clusterId, host }: Pick<ClusterConfiguration, "clusterId" | "host">,
  self: { readonly id: NodeId; readonly name: string },
  incarnation: FilesHost,
): ResourceFiles {
  const others = (): readonly Member[] => {
    const { status } = incarnation.node.replica;
    return status.phase === "active" ? status.members.filter(({ node }) => node !== self.id) : [];
  };
  const ask = async <Method extends RpcMethod>(node: NodeId, what: Method, ...about: RpcArguments<Method>) => {
    const member = others().find((one) => one.node === node);
    return member === undefined ? null : ((await askNode(incarnation.engine, member, what, ...about)).result ?? null);
  };
  return new ResourceFiles({
    self,
    store: new CheckpointStore(clusterPaths.checkpoints(directory, self.name)),
    sealing: new Sealing(keys, clusterId),
    directory,
    isShared: host === undefined,
    state: () => incarnation.node.stateMachine.state,
    others: () => others().map(({ node }) => node),
    record: (command) => commit(incarnation, command),
    askFor: (node, contents) => ask(node, "files", contents),
    askToKeep: async (node, contents) => (await ask(node, "keepFiles", { ...contents, from: self.id })) === true,
  });
}

export function incarnationFiles(files: ResourceFiles, nodeName: string, incarnation: FilesHost): IncarnationFiles {
  return {
    files,
    nodeName,
    // The state is as new as the last command of the files. An order that it still waits for is as good as one that it
    // gives now.
    mayStartUntilMs: ({ resource, generation, effect }) => {
      const { node, member, over } = incarnation;
      const { groupRuntime, resourceRuntime } = node.stateMachine.state.tables;
      const group = groupRuntime.get(resource.group);
      const isWanted =
        !over &&
        node.replica.status.phase === "active" &&
        group?.owner === member.node &&
        group.generation === generation &&
        resourceRuntime.get(resource.id)?.pendingEffect === effect;
      return isWanted ? node.permitUntilMs : null;
    },
  };
}

/** Repeats a command until its outcome is known. That is safe, because its content stays true. */
async function commit(incarnation: FilesHost, command: Command): Promise<ErrorBody | null> {
  while (!incarnation.over) {
    let ticket = 0;
    try {
      const sent = new Promise<CommandOutcome>((resolve) => (ticket = incarnation.node.command(command, resolve)));
      const outcome = await withinMs(sent, COMMAND_LIMIT_MS, null);
      if (outcome !== null) return outcome.error;
      incarnation.node.forget(ticket);
    } catch {
      // Too many are under way.
      await sleepMs(BUSY_PAUSE_MS);
    }
  }
  throw new Error("the service has left the cluster");
}
