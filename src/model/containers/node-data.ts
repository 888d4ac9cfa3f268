import type { NodeId } from "../identifiers.ts";

/**
 * What a container has written outside its volumes stays in a directory of its node if no disk takes it. The memo of
 * the resource names that directory, so that the next start gets it from there (docs/design/containers.md).
 */

export interface NodeData {
  /** The same for all copies. */
  readonly id: string;
  /** Each start raises it, so a copy with a lower one is out of date. */
  readonly version: number;
  readonly node: NodeId;
  /** Only for messages. */
  readonly nodeName: string;
  /** The container has stopped in order. Otherwise its node may have failed, and a failover does not wait for that. */
  readonly isStopped: boolean;
  /** A path of the container that has all these data at or below it. */
  readonly path: string;
}

export type NodeDataCopy = Pick<NodeData, "id" | "version">;

const MEMO = /^node-data ([0-9a-f]{16})\.(\d+) (stopped|running) (\d+) ([^/]+) (\/.*)$/;
/** A memo is short. */
const PATH_MAX = 80;

export function readNodeData(memo: string | null | undefined): NodeData | null {
  const [, id, version, state, node, nodeName = "", path = ""] = MEMO.exec(memo ?? "") ?? [];
  return id === undefined
    ? null
    : { id, version: Number(version), node: Number(node), nodeName, isStopped: state === "stopped", path };
}

/** @param paths of the container, at least one */
export function writeNodeData(data: Omit<NodeData, "path">, paths: readonly string[]): string {
  const path = paths.length === 1 && paths[0]!.length <= PATH_MAX ? paths[0]! : "/";
  const state = data.isStopped ? "stopped" : "running";
  return `node-data ${nameOfCopy(data)} ${state} ${data.node} ${data.nodeName} ${path}`;
}

export function nameOfCopy({ id, version }: NodeDataCopy): string {
  return `${id}.${version}`;
}

/** The copies among the names in a directory that belong to these data, the newest first. */
export function copiesAmongNames(names: readonly string[], { id }: NodeDataCopy): NodeDataCopy[] {
  return names
    .flatMap((name) => (/^\w+\.\d+$/.test(name) && name.startsWith(`${id}.`) ? Number(name.split(".")[1]) : []))
    .sort((one, other) => other - one)
    .map((version) => ({ id, version }));
}
