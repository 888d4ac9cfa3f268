import { runWhileAdvancing, script } from "./programs.ts";

/** Searches the files that a backup reads. Errors are clauses. */

/** A tree, as restic reads it: without other file systems. */
export interface Tree {
  readonly path: string;
  /** Relative paths. */
  readonly excluded: readonly string[];
}

/** The arguments of `find` that begin a search from the top of the tree. */
export function findArguments({ excluded }: Tree): string[] {
  const pruned = excluded.flatMap((one) => ["-path", `./${one.replaceAll(/[\\*?[]/g, "\\$&")}`, "-prune", "-o"]);
  return [".", "-xdev", "-regextype", "posix-extended", ...pruned];
}

/**
 * Files that vanish or cannot be read are left out: restic reports those.
 *
 * @param expression of `find` @param filter a command that reads its output
 */
export function findIn(tree: Tree, expression: readonly string[], filter: string, signal: AbortSignal) {
  const text = `set -o pipefail; cd "$1"; shift; { find "$@" 2> /dev/null || [ $? = 1 ]; } | ${filter}`;
  // On a file server it hardly computes, so only the names that it writes show its progress.
  const search = [...findArguments(tree), "-fprint", "/dev/null", "(", ...expression, ")"];
  return runWhileAdvancing({ command: script(text, tree.path, ...search) }, signal, "writes");
}
