import { describeNodes } from "../core/index.ts";
import type { SessionOrder } from "../file-server/sessions.ts";
import type { EventQuery } from "../history/events.ts";
import type { FailoverQuery } from "../history/waterfall.ts";
import type { AgentName } from "../model/agents.ts";
import type { ImageOrder } from "../model/rbd.ts";
import type { Secrets } from "../security/secrets.ts";
import type { FenceStep } from "../storage/fence-steps.ts";
import { growFileSystem, rescanDisk } from "../storage/grow.ts";
import type { GrowOrder } from "../storage/grow.ts";
import type { Examiner, Step } from "../validation/examiner.ts";
import { describeAgent } from "./admission/agent-types.ts";
import { examineHere } from "./admission/examination.ts";
import type { Examination } from "./admission/examination.ts";
import { openExamination } from "./admission/secret-values.ts";
import type { AlertSender } from "./alerts/sender.ts";
import type { Contents } from "./checkpoints/resource-files.ts";
import type { UnitFixRequest } from "./checks/unit-watch.ts";
import type { ClusterConfiguration } from "./directory/cluster-files.ts";
import type { PastRequest, ServiceHistory } from "./events/history.ts";
import { readOutput } from "./events/role-log.ts";
import type { OutputRequest } from "./events/role-log.ts";
import { fenceStepHere } from "./fence-test.ts";
import type { Incarnation } from "./incarnation.ts";
import { informationOf } from "./information.ts";
import type { NamedOrder } from "./machine-orders.ts";
import { askNode } from "./peers/rpc.ts";
import type { NodeAnswered, RpcMethod, Rpc } from "./peers/rpc.ts";
import type { Sampler, UsageRequest } from "./usage/sampler.ts";
import type { UserTypes } from "./user-types.ts";

export interface RpcHandlerOptions {
  readonly nodeName: string;
  readonly directory: string;
  readonly configuration: Pick<ClusterConfiguration, "clusterId" | "nodes">;
  readonly secrets: Secrets;
  /** null = between two incarnations of the service. */
  readonly incarnation: () => Incarnation | null;
  readonly types: () => UserTypes;
  readonly history: () => ServiceHistory;
  readonly alerts: () => AlertSender;
  readonly updateActivity: () => string | null;
  readonly sampler: Pick<Sampler, "answer">;
  readonly examiner: () => Promise<Examiner>;
}

const CRASH_AFTER_MS = 100;

/** Simulates a crash: nothing is written, and no node is notified. */
function crashSoon(): true {
  setTimeout(() => process.kill(process.pid, "SIGKILL"), CRASH_AFTER_MS);
  return true;
}

async function machineOrder({ monitor }: Incarnation, about: unknown): Promise<unknown> {
  return (await import("./machine-orders.ts")).answerMachineOrder(about as NamedOrder, monitor);
}

/** This node's handlers for RPCs from other nodes. */
export class RpcHandlers implements Rpc {
  readonly #nodeName: string;
  readonly #incarnation: () => Incarnation | null;
  /** As this machine knows them while it has no state. */
  readonly #founders: readonly string[];
  readonly #answers: Readonly<Record<RpcMethod, (incarnation: Incarnation, about: unknown) => unknown>>;

  constructor(options: RpcHandlerOptions) {
    const { nodeName, directory, configuration, secrets, incarnation: current, types, history, alerts } = options;
    this.#nodeName = nodeName;
    this.#incarnation = current;
    this.#founders = configuration.nodes.map(({ name }) => name);
    this.#answers = {
      information: (incarnation) => informationOf(nodeName, configuration.clusterId, incarnation),
      calls: (incarnation) => incarnation.monitor.callFigures(),
      progress: (incarnation) => incarnation.subsystems.operations.progress(),
      updateActivity: () => options.updateActivity(),
      types: (incarnation) => {
        incarnation.monitor.send({ kind: "loadTypes" });
        return types().register(true);
      },
      examine: (incarnation, about) =>
        examineHere(
          incarnation.monitor,
          openExamination(incarnation.node.machine.state, secrets, about as Examination),
        ),
      ping: () => true,
      checkReadiness: (incarnation, limitMs) =>
        incarnation.subsystems.readiness.checkNow(limitMs as number).then(() => true),
      disks: async () => (await import("../storage/discovery.ts")).discoverDisks(),
      rescanDisk: async (_life, id) => ({ sizeBytes: await rescanDisk(id as string) }),
      growDisk: async (_life, order) => ({ problem: await growFileSystem(order as GrowOrder) }),
      rbdImage: async (_life, order) =>
        (await import("../storage/drivers/rbd/administration.ts")).administerImage(order as ImageOrder),
      machineQuery: machineOrder,
      machineChange: machineOrder,
      shareSessions: async (_life, order) => (await import("./share-sessions.ts")).sessionsHere(order as SessionOrder),
      fenceStep: ({ node }, step) => fenceStepHere(node, step as FenceStep),
      fixUnits: (incarnation, about) => incarnation.subsystems.units.fix(about as UnitFixRequest),
      agent: (_life, about) => describeAgent(about as AgentName),
      events: (_life, about) => history().events.known(about as EventQuery),
      failovers: (_life, about) => history().failoversHere(about as FailoverQuery),
      lastEntry: (_life, about) => history().lastEntry(about as number),
      past: (_life, about) => history().pastHere(about as PastRequest),
      files: (incarnation, about) => incarnation.files.give(about as Contents),
      keepFiles: (incarnation, about) => {
        const { from, ...contents } = about as Contents & { readonly from: number };
        return incarnation.files.keep(contents, from);
      },
      output: (_life, about) => readOutput(directory, nodeName, about as OutputRequest),
      serviceLog: async () => (await import("./events/service-log.ts")).readServiceLog(directory, nodeName),
      usage: (_life, about) => options.sampler.answer(about as UsageRequest),
      crash: crashSoon,
      validate: async (_life, step) => (await options.examiner()).answer(step as Step),
      testAlert: (_life, about) => alerts().testHere(about as string),
    };
  }

  async answer(incarnation: Incarnation, request: Uint8Array): Promise<Uint8Array> {
    const { what, about } = JSON.parse(Buffer.from(request).toString()) as { what: string; about?: unknown };
    if (!(what in this.#answers)) return incarnation.node.replica.serveFetch(request);
    return Buffer.from(JSON.stringify(await this.#answers[what as RpcMethod](incarnation, about)));
  }

  /** @param about the arguments of the RPC @returns null when the node does not answer */
  async ask<Answer>(nodeName: string, what: RpcMethod, about?: unknown): Promise<Answer | null> {
    const incarnation = this.#incarnation();
    if (incarnation === null) return null;
    if (nodeName === this.#nodeName) return (await this.#answers[what](incarnation, about)) as Answer;
    const { replica, machine } = incarnation.node;
    const { status } = replica;
    const member =
      status.phase === "active"
        ? status.members.find(({ node }) => machine.state.tables.nodes.get(String(node))?.name === nodeName)
        : undefined;
    return member === undefined ? null : askNode<Answer>(incarnation.engine, member, what, about);
  }

  /** Asks all other nodes of the cluster at once. */
  askOthers<Answer>(what: RpcMethod, about: unknown): Promise<readonly NodeAnswered<Answer>[]> {
    const state = this.#incarnation()?.node.machine.state;
    const names = state === undefined ? this.#founders : describeNodes(state).map(({ name }) => name);
    return Promise.all(
      names
        .filter((node) => node !== this.#nodeName)
        .map(async (node) => ({ node, answer: await this.ask<Answer>(node, what, about) })),
    );
  }
}
