import { readFileSync } from "node:fs";
import { MusterError } from "../../model/errors.ts";

export interface FileCheck<Value> {
  /** The expected content: "a private key". */
  readonly expected: string;
  /** Returns null, or throws, if the content is not that. */
  readonly parse: (content: Buffer) => Value | null;
}

/**
 * Reads a file that a process depends on. The error never quotes the content, which may be secret.
 *
 * @param remedy what the administrator should do if the file is missing or damaged, in whole sentences
 * @throws MusterError MUSTER_FILE_DAMAGED
 */
export function readChecked<Value>(path: string, { expected, parse }: FileCheck<Value>, remedy: string): Value {
  const damaged = (problem: string): MusterError =>
    new MusterError("MUSTER_FILE_DAMAGED", { path, problem, next: remedy });
  let content: Buffer;
  try {
    content = readFileSync(path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw damaged(code === "ENOENT" ? "it is missing" : `it cannot be read (${code})`);
  }
  if (content.length === 0) throw damaged("it is empty");
  let value: Value | null;
  try {
    value = parse(content);
  } catch {
    value = null;
  }
  if (value === null) throw damaged(`it does not contain ${expected}`);
  return value;
}

/** A check for JSON. `isValid` may throw on an unexpected shape. */
export function jsonCheck<Value>(expected: string, isValid: (value: Value) => boolean): FileCheck<Value> {
  return {
    expected,
    parse: (content) => {
      const value = JSON.parse(content.toString()) as Value;
      return isValid(value) ? value : null;
    },
  };
}
