/** Adds up what `find -printf` prints for each file. A pipe does it, because a tree can have millions. */

/** A filter of the shell, for lines that each have a number. */
export const LINE_SUM = `awk '{ sum += $1 } END { printf "%.0f %.0f", NR, sum }'`;

export function readLineSum(output: string): { readonly count: number; readonly sum: number } {
  const [count = 0, sum = 0] = output.split(" ").map(Number);
  return { count, sum };
}
