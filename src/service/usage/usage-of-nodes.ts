import { originalId } from "../../core/index.ts";
import type { GroupId } from "../../model/identifiers.ts";
import type { NodeUsage, UsageView } from "../../model/usage.ts";
import type { UsageRequest, UsageAnswer } from "../peers/payloads.ts";
import type { NodeAnswered, Rpc } from "../peers/rpc.ts";

/** Gathers what the nodes have sampled. A node of a release without sampling answers null, and so is missing. */
export class UsageOfNodes {
  readonly #self: string;
  readonly #here: (request: UsageRequest) => UsageAnswer;
  readonly #rpc: Rpc;

  constructor(self: string, here: (request: UsageRequest) => UsageAnswer, rpc: Rpc) {
    this.#self = self;
    this.#here = here;
    this.#rpc = rpc;
  }

  async ofNode(node: string): Promise<UsageView> {
    const answer = await this.#ask(node, { of: "node" });
    if (answer !== null) return { ...answer, missing: [] };
    const { stepMs } = this.#here({ of: "latest" });
    return { stepMs, samples: [], processors: null, memoryBytes: null, diskBytes: null, missing: [node] };
  }

  async latest(node: string): Promise<NodeUsage> {
    const answer = await this.#ask(node, { of: "latest" });
    const { processors = null, memoryBytes = null, diskBytes = null, samples = [] } = answer ?? {};
    return { node, processors, memoryBytes, diskBytes, latest: samples.at(-1) ?? null };
  }

  /** From every node, because each keeps the time that the role was there. An instance stands for its role. */
  async ofRole(group: GroupId): Promise<UsageView> {
    const request: UsageRequest = { of: "role", role: originalId(group) };
    const others = await this.#rpc.askOthers("usage", request);
    return joinAnswers(this.#here(request), others);
  }

  async #ask(node: string, request: UsageRequest): Promise<UsageAnswer | null> {
    return node === this.#self ? this.#here(request) : this.#rpc.ask(node, "usage", request);
  }
}

function joinAnswers(own: UsageAnswer, others: readonly NodeAnswered<UsageAnswer>[]): UsageView {
  const answers = [own, ...others.flatMap(({ answer }) => answer ?? [])];
  const measuredAtMs = ({ samples }: UsageAnswer): number =>
    samples.findLast(({ diskUsedBytes }) => diskUsedBytes !== null)?.atMs ?? 0;
  // A disk may have grown since the role left a node.
  const newest = answers.reduce((best, one) => (measuredAtMs(one) > measuredAtMs(best) ? one : best));
  return {
    stepMs: own.stepMs,
    samples: answers
      .flatMap(({ samples }) => samples)
      .sort((left, right) => left.atMs - right.atMs || (left.node < right.node ? -1 : 1)),
    processors: null,
    memoryBytes: null,
    diskBytes: measuredAtMs(newest) === 0 ? null : newest.diskBytes,
    missing: others.filter(({ answer }) => answer === null).map(({ node }) => node),
  };
}
