import { MusterError } from "../../../model/errors.ts";

/** Single resources in an expression such as "[a] and ([b] or [c])". */

function clausesOf(expression: string): string[] {
  return expression.match(/\[[^\]]*\]|\([^)]*\)/g) ?? [];
}

export function withDependency(expression: string, resource: string): string {
  return [...new Set([...clausesOf(expression), `[${resource}]`])].join(" and ");
}

/** @throws MusterError when the resource is one of several of which one is enough, or is not needed at all */
export function withoutDependency(expression: string, resource: string): string {
  const clauses = clausesOf(expression);
  const left = clauses.filter((clause) => clause !== `[${resource}]`);
  if (left.length === clauses.length)
    throw new MusterError("MUSTER_CIM_NOT_SUPPORTED", {
      what: `Taking '${resource}' out of '${expression}'`,
      instead: "Use the method SetDependencies with what is to be left.",
    });
  return left.join(" and ");
}
