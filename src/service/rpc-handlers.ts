import { describeNodes } from "../core/index.ts";
import type { BackupAnswer, NamedBackupOrder } from "../model/backups/contents.ts";
import type { JobControl } from "../model/operations.ts";
import type { NamedPoolOrder, PoolAnswer } from "../model/pool-orders.ts";
import { noteExit } from "../platform/exit-note.ts";
import type { Secrets } from "../security/secrets.ts";
import { growFileSystem, rescanDisk } from "../storage/grow.ts";
import type { Examiner } from "../validation/examiner.ts";
import { describeAgent } from "./admission/agent-types.ts";
import { examineHere } from "./admission/examination.ts";
import { openExamination } from "./admission/secret-values.ts";
import type { AlertSender } from "./alerts/sender.ts";
import type { ClusterConfiguration } from "./directory/cluster-files.ts";
import { diskSpacesHere } from "./disk-spaces.ts";
import type { ServiceHistory } from "./events/history.ts";
import { readOutput } from "./events/role-log.ts";
import { fenceStepHere } from "./fence-test.ts";
import type { Incarnation } from "./incarnation.ts";
import { informationOf } from "./information.ts";
import { Jobs } from "./operations/jobs.ts";
import type { NamedOrder } from "./peers/payloads.ts";
import { askNode } from "./peers/rpc.ts";
import type { NodeAnswered, Rpc, RpcArguments, RpcMethod, RpcResult } from "./peers/rpc.ts";
import type { Sampler } from "./usage/sampler.ts";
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

type Handlers = {
  readonly [Method in RpcMethod]: (
    incarnation: Incarnation,
    ...about: RpcArguments<Method>
  ) => RpcResult<Method> | Promise<RpcResult<Method>>;
};

type VmAnswer = RpcResult<"machineQuery">;

const CRASH_AFTER_MS = 100;

/** Simulates a crash: only the reason is recorded, and no node is notified. */
function crashSoon(): true {
  noteExit("an administrator had asked it to simulate a crash");
  setTimeout(() => process.kill(process.pid, "SIGKILL"), CRASH_AFTER_MS);
  return true;
}

async function vmOrder(about: NamedOrder, control?: JobControl): Promise<VmAnswer> {
  return (await import("./vm-orders.ts")).answerVmOrder(about, control);
}

async function poolOrder({ subsystems }: Incarnation, about: NamedPoolOrder): Promise<PoolAnswer> {
  return (await import("./storage/pool-orders.ts")).answerPoolOrder(about, subsystems.pools);
}

/** This node's handlers for RPCs from other nodes. */
export class RpcHandlers implements Rpc {
  readonly #nodeName: string;
  readonly #incarnation: () => Incarnation | null;
  /** As this machine knows them while it has no state. */
  readonly #founders: readonly string[];
  readonly #answers: Handlers;
  readonly #vmJobs = new Jobs<NamedOrder, VmAnswer>();
  readonly #backupJobs = new Jobs<NamedBackupOrder, BackupAnswer>();

  constructor(options: RpcHandlerOptions) {
    const { nodeName, directory, configuration, secrets, incarnation: current, types, history, alerts } = options;
    this.#nodeName = nodeName;
    this.#incarnation = current;
    this.#founders = configuration.nodes.map(({ name }) => name);
    this.#answers = {
      information: (incarnation) => informationOf(nodeName, configuration.clusterId, incarnation),
      calls: (incarnation) => incarnation.monitor.callFigures(),
      progress: (incarnation) => incarnation.subsystems.operations.progress(),
      replicaFigures: ({ node }) => node.replicas.figures(),
      updateActivity: () => options.updateActivity(),
      types: (incarnation) => {
        incarnation.monitor.send({ kind: "loadTypes" });
        return types().register(true);
      },
      examine: (incarnation, about) =>
        examineHere(incarnation.monitor, openExamination(incarnation.node.stateMachine.state, secrets, about)),
      ping: () => true,
      checkReadiness: (incarnation, limitMs) => incarnation.subsystems.readiness.checkNow(limitMs).then(() => true),
      disks: async () => (await import("../storage/discovery.ts")).discoverDisks(),
      diskSpaces: ({ node }) => diskSpacesHere(node.stateMachine.state, nodeName),
      rescanDisk: async (_incarnation, id) => ({ sizeBytes: await rescanDisk(id) }),
      growDisk: (_incarnation, order) => growFileSystem(order),
      rbdImage: async (_incarnation, order) =>
        (await import("../storage/drivers/rbd/administration.ts")).administerImage(order),
      poolQuery: poolOrder,
      poolChange: poolOrder,
      machineQuery: (_incarnation, about) => vmOrder(about),
      machineChange: (_incarnation, about) => vmOrder(about),
      vmJob: (_incarnation, about) => this.#vmJobs.answer(about, vmOrder),
      backupJob: (_incarnation, about) =>
        this.#backupJobs.answer(about, async (order, control) =>
          (await import("./backups/orders.ts")).answerBackupOrder(order, options, control),
        ),
      backupProgress: ({ subsystems, node }) => subsystems.backups.progress(node.stateMachine.state),
      shareSessions: async (_incarnation, order) => (await import("./share-sessions.ts")).sessionsHere(order),
      controlProgram: async ({ node, monitor }, order) => {
        const { controlProgram } = await import("./program-control.ts");
        return { problem: await controlProgram(node.stateMachine.state, secrets, monitor, order) };
      },
      fenceStep: ({ node }, step) => fenceStepHere(node, step),
      fixUnits: (incarnation, about) => incarnation.subsystems.units.fix(about),
      agent: (_incarnation, about) => describeAgent(about),
      events: (_incarnation, about) => history().events.known(about),
      failovers: (_incarnation, about) => history().failoversHere(about),
      lastEntry: (_incarnation, about) => history().lastEntry(about),
      past: (_incarnation, about) => history().pastHere(about),
      files: (incarnation, about) => incarnation.files.give(about),
      keepFiles: (incarnation, { from, ...contents }) => incarnation.files.keep(contents, from),
      output: (_incarnation, about) => readOutput(directory, nodeName, about),
      serviceLog: async () => (await import("./events/service-log.ts")).readServiceLog(directory, nodeName),
      usage: (_incarnation, about) => options.sampler.answer(about),
      crash: crashSoon,
      validate: async (_incarnation, step) => (await options.examiner()).answer(step),
      testAlert: (_incarnation, about) => alerts().testHere(about),
      testRealm: async ({ node }, { realm, account }) =>
        (await import("./logins/realms.ts")).testRealm(
          { secrets, state: () => node.stateMachine.state },
          realm,
          account,
        ),
    };
  }

  async answer(incarnation: Incarnation, request: Uint8Array): Promise<Uint8Array> {
    const { what, about } = JSON.parse(Buffer.from(request).toString()) as { what: string; about?: unknown };
    if (!(what in this.#answers)) return incarnation.node.replica.serveFetch(request);
    return Buffer.from(JSON.stringify(await this.#answers[what as RpcMethod](incarnation, about as never)));
  }

  async ask<Method extends RpcMethod>(
    nodeName: string,
    what: Method,
    ...about: RpcArguments<Method>
  ): Promise<RpcResult<Method> | null> {
    const incarnation = this.#incarnation();
    if (incarnation === null) return null;
    if (nodeName === this.#nodeName) return this.#answers[what](incarnation, ...about);
    const { replica, stateMachine } = incarnation.node;
    const { status } = replica;
    const member =
      status.phase === "active"
        ? status.members.find(({ node }) => stateMachine.state.tables.nodes.get(String(node))?.name === nodeName)
        : undefined;
    return member === undefined ? null : askNode(incarnation.engine, member, what, ...about);
  }

  askOthers<Method extends RpcMethod>(
    what: Method,
    ...about: RpcArguments<Method>
  ): Promise<readonly NodeAnswered<RpcResult<Method>>[]> {
    const state = this.#incarnation()?.node.stateMachine.state;
    const names = state === undefined ? this.#founders : describeNodes(state).map(({ name }) => name);
    return Promise.all(
      names
        .filter((node) => node !== this.#nodeName)
        .map(async (node) => ({ node, answer: await this.ask(node, what, ...about) })),
    );
  }
}
