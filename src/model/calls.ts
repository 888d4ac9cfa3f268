import type { ResourceTypeView } from "./views.ts";

/** How often one entry point of a type was called, and how that went. */
export interface CallFigures {
  readonly type: string;
  /** "online", "isAlive" … */
  readonly entry: string;
  readonly calls: number;
  /** Threw, or reported that the resource is not alive. */
  readonly failed: number;
  /** Did not answer within their time limit. */
  readonly late: number;
  readonly totalMs: number;
  readonly longestMs: number;
}

/** A type, with its call statistics from each reachable node since that node's service started. */
export interface ResourceTypeAnswer extends ResourceTypeView {
  readonly calls: readonly (CallFigures & { readonly node: string })[];
}
