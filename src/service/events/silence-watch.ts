import type { LogStatus } from "../../consensus/log/types.ts";
import type { Member, NodeId } from "../../model/identifiers.ts";

/** A node that was removed from the view without having announced its stop. */
export interface SilentNode {
  readonly node: NodeId;
  /** Wall time at which it was missed. */
  readonly atMs: number;
  /** For how long nothing had come from it. */
  readonly silentMs: number;
}

/**
 * When something came from each member last. The log of the cluster begins when a view is there again, so only a node
 * that listened knows what a silent node cost before.
 */
export class SilenceWatch {
  readonly #self: NodeId;
  readonly #nowMs: () => number;
  readonly #wallMs: () => number;
  readonly #heardMs = new Map<NodeId, number>();
  #members: readonly Member[] = [];
  /** Since the last view closed; null = a view is active. */
  #ended: { readonly nowMs: number; readonly wallMs: number; readonly heardMs: ReadonlyMap<NodeId, number> } | null =
    null;

  constructor(self: NodeId, nowMs: () => number, wallMs: () => number = Date.now) {
    this.#self = self;
    this.#nowMs = nowMs;
    this.#wallMs = wallMs;
  }

  heard({ node }: Member): void {
    this.#heardMs.set(node, this.#nowMs());
  }

  /**
   * @param isLeaving whether the node has announced that its service stops
   * @returns the nodes that are missing in a new view; nothing on nodes that did not lead it, so that it is written
   *   down once
   */
  onStatus(status: LogStatus, isLeaving: (node: NodeId) => boolean): readonly SilentNode[] {
    if (status.phase !== "active") {
      this.#ended ??= { nowMs: this.#nowMs(), wallMs: this.#wallMs(), heardMs: new Map(this.#heardMs) };
      return [];
    }
    const before = this.#members.filter(({ node }) => !isLeaving(node));
    const ended = this.#ended;
    this.#members = status.members;
    this.#ended = null;
    if (ended === null || status.orderer !== this.#self) return [];
    return before.flatMap(({ node, incarnation }) => {
      const heardMs = ended.heardMs.get(node);
      const isHere = status.members.some((one) => one.node === node && one.incarnation === incarnation);
      if (isHere || heardMs === undefined) return [];
      return [{ node, atMs: ended.wallMs, silentMs: Math.max(0, Math.round(ended.nowMs - heardMs)) }];
    });
  }
}
