import packageDescription from "../../package.json" with { type: "json" };
import type { NodeId } from "./identifiers.ts";

/**
 * Version of the messages between nodes and of the core's decisions: the highest functional level of this release.
 * Raise it once per release when either changes: `test/recorded/protocol-N.txt` detects changed decisions.
 */
export const PROTOCOL_VERSION = 8;

/** The level of a cluster whose records name none. */
export const FIRST_LEVEL = 4;

/** The level of the previous release's core, set by `scripts/build.ts` if the build carries it. */
declare const CARRIED_LEVEL: number | undefined;

/** The lowest functional level that this program can run. Sources that run directly carry no previous core. */
export const LOWEST_LEVEL = typeof CARRIED_LEVEL === "number" ? CARRIED_LEVEL : PROTOCOL_VERSION;

export const version: string = packageDescription.version;

/** A digest of the sources, set by `scripts/build.ts`. Undefined when the sources run directly. */
declare const SOURCE_DIGEST: string | undefined;

/** Distinguishes programs with the same version number: `0.2.0+1f0c2a9e`, or `0.2.0+source` in a clone. */
export const build = `${version}+${typeof SOURCE_DIGEST === "string" ? SOURCE_DIGEST : "source"}`;

/** A node's release: its build, and the functional levels that this supports. */
export interface Release {
  readonly build: string;
  readonly lowest: number;
  readonly highest: number;
}

export const RELEASE: Release = { build, lowest: LOWEST_LEVEL, highest: PROTOCOL_VERSION };

/** "level 4", or "levels 4 and 5". */
export function levelsText({ lowest, highest }: Release): string {
  return lowest === highest ? `level ${highest}` : `levels ${lowest} and ${highest}`;
}

/** A node whose state hash differed from the orderer's (docs/safety.md, rule 12), with the builds of both. */
export interface Divergence {
  readonly node: NodeId;
  readonly build: string;
  readonly orderer: NodeId;
  readonly ordererBuild: string;
}

/** Why a diverged node left the view, as a clause about that node. */
export function divergenceText(divergence: Divergence, nameOf: (node: NodeId) => string): string {
  const { node, build: own, orderer, ordererBuild } = divergence;
  const remedy = own === ordererBuild ? "This is a bug or a hardware fault" : "Install the same build on all nodes";
  return (
    `its state differs from that of ${nameOf(orderer)}. ` +
    `${nameOf(node)} runs build ${own}, and ${nameOf(orderer)} runs build ${ordererBuild}. ${remedy}`
  );
}
