import { describeNodes } from "../core/index.ts";
import type { EventQuery } from "../history/events.ts";
import type { FailoverQuery } from "../history/waterfall.ts";
import type { AgentName } from "../model/agents.ts";
import type { Secrets } from "../security/secrets.ts";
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
import type { Life } from "./incarnation.ts";
import { informationOf } from "./information.ts";
import { askNode } from "./peers/rpc.ts";
import type { NodeAnswered, NodeQuestion, OtherNodes } from "./peers/rpc.ts";
import type { UserTypes } from "./user-types.ts";

export interface QuestionOptions {
  readonly nodeName: string;
  readonly directory: string;
  readonly configuration: Pick<ClusterConfiguration, "clusterId" | "nodes">;
  readonly secrets: Secrets;
  /** null = between two lives of the service. */
  readonly life: () => Life | null;
  readonly types: () => UserTypes;
  readonly history: () => ServiceHistory;
  readonly alerts: () => AlertSender;
}

const CRASH_AFTER_MS = 100;

/** As a fault of the program would end it: nothing is written, and nobody is told. */
function crashSoon(): true {
  setTimeout(() => process.kill(process.pid, "SIGKILL"), CRASH_AFTER_MS);
  return true;
}

/** What nodes ask each other beside the log, and how this one answers. */
export class NodeQuestions implements OtherNodes {
  readonly #nodeName: string;
  readonly #life: () => Life | null;
  /** As this machine knows them while it has no state. */
  readonly #founders: readonly string[];
  readonly #answers: Readonly<Record<NodeQuestion, (life: Life, about: unknown) => unknown>>;

  constructor(options: QuestionOptions) {
    const { nodeName, directory, configuration, secrets, life: current, types, history, alerts } = options;
    this.#nodeName = nodeName;
    this.#life = current;
    this.#founders = configuration.nodes.map(({ name }) => name);
    this.#answers = {
      information: (life) => informationOf(nodeName, configuration.clusterId, life),
      calls: (life) => life.monitor.callFigures(),
      types: (life) => {
        life.monitor.send({ kind: "loadTypes" });
        return types().register(true);
      },
      examine: (life, about) =>
        examineHere(life.monitor, openExamination(life.node.machine.state, secrets, about as Examination)),
      fixUnits: (life, about) => life.subsystems.units.fix(about as UnitFixRequest),
      agent: (_life, about) => describeAgent(about as AgentName),
      events: (_life, about) => history().events.known(about as EventQuery),
      failovers: (_life, about) => history().failoversHere(about as FailoverQuery),
      lastEntry: (_life, about) => history().lastEntry(about as number),
      past: (_life, about) => history().pastHere(about as PastRequest),
      files: (life, about) => life.files.give(about as Contents),
      keepFiles: (life, about) => {
        const { from, ...contents } = about as Contents & { readonly from: number };
        return life.files.keep(contents, from);
      },
      output: (_life, about) => readOutput(directory, nodeName, about as OutputRequest),
      crash: crashSoon,
      testAlert: (_life, about) => alerts().testHere(about as string),
    };
  }

  async answer(life: Life, request: Uint8Array): Promise<Uint8Array> {
    const { what, about } = JSON.parse(Buffer.from(request).toString()) as { what: string; about?: unknown };
    if (!(what in this.#answers)) return life.node.replica.serveFetch(request);
    return Buffer.from(JSON.stringify(await this.#answers[what as NodeQuestion](life, about)));
  }

  /** @param about what the question needs to be answered @returns null when the node does not answer */
  async ask<Answer>(nodeName: string, what: NodeQuestion, about?: unknown): Promise<Answer | null> {
    const life = this.#life();
    if (life === null) return null;
    if (nodeName === this.#nodeName) return (await this.#answers[what](life, about)) as Answer;
    const { replica, machine } = life.node;
    const { status } = replica;
    const member =
      status.phase === "active"
        ? status.members.find(({ node }) => machine.state.tables.nodes.get(String(node))?.name === nodeName)
        : undefined;
    return member === undefined ? null : askNode<Answer>(life.engine, member, what, about);
  }

  /** Asks all other nodes of the cluster at once. */
  askOthers<Answer>(what: NodeQuestion, about: unknown): Promise<readonly NodeAnswered<Answer>[]> {
    const state = this.#life()?.node.machine.state;
    const names = state === undefined ? this.#founders : describeNodes(state).map(({ name }) => name);
    return Promise.all(
      names
        .filter((node) => node !== this.#nodeName)
        .map(async (node) => ({ node, answer: await this.ask<Answer>(node, what, about) })),
    );
  }
}
