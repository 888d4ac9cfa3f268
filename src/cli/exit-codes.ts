import { ErrorCatalogue } from "../model/errors.ts";
import { table } from "./output.ts";

const MEANINGS: Readonly<Record<number, string>> = {
  0: "success",
  1: "the operation failed, or the cluster is not healthy (status --check)",
  2: "the command line or a value in it is wrong; nothing was changed",
  4: "the node has no quorum, and shows its last known state",
  65: "the request conflicts with the configuration; nothing was changed",
  69: "a program that Muster uses is not installed",
  70: "internal error (a bug in Muster)",
  73: "the directory is in use, or the node is already running",
  74: "a disk or a database cannot be used",
  75: "too busy now; try again",
  77: "not allowed",
  78: "configuration mismatch: another version or another cluster",
  102: "no node answers",
  105: "the object was not found",
  106: "no quorum; nothing was changed",
  113: "not possible in the current state; nothing was changed",
  124: "timed out; the command may still take effect",
  127: "the program was not found",
  130: "interrupted by Ctrl-C; work that the cluster has started continues",
};

/** Every exit code with the errors that end in it; the table in docs/reference/exit-codes.md is made from it. */
export function exitCodes(): readonly {
  readonly exitCode: number;
  readonly meaning: string;
  readonly errors: readonly string[];
}[] {
  const codes = new Map<number, string[]>(Object.keys(MEANINGS).map((code) => [Number(code), []]));
  for (const [name, { exitCode }] of Object.entries(ErrorCatalogue))
    codes.set(exitCode, [...(codes.get(exitCode) ?? []), name]);
  return [...codes]
    .sort((a, b) => a[0] - b[0])
    .map(([exitCode, errors]) => ({ exitCode, meaning: MEANINGS[exitCode] ?? "", errors }));
}

export function exitCodesText(): string {
  return table(
    ["CODE", "MEANING"],
    exitCodes().map(({ exitCode, meaning, errors }) => [
      String(exitCode),
      [meaning, errors.join(", ")].filter((part) => part !== "").join(": "),
    ]),
  );
}
