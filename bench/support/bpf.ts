import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";

const LIMIT_MS = 60_000;

/** Compiles a program for the kernel. @throws Error with clang's output */
export function compileBpf(source: URL, object: string): void {
  const headers = `-I/usr/include/${clang("-print-multiarch").trim()}`;
  clang("-O2", "-g", "-target", "bpf", "-mcpu=v3", headers, "-c", fileURLToPath(source), "-o", object);
}

function clang(...args: readonly string[]): string {
  return execFileSync("clang", args, { encoding: "utf8", timeout: LIMIT_MS });
}
