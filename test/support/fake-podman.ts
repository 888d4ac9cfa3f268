import childProcess from "node:child_process";
import { syncBuiltinESMExports } from "node:module";

const { spawn } = childProcess;

/** Runs a shell script wherever this process starts `podman`, until {@link restorePodman}. */
export function fakePodman(script: string): void {
  childProcess.spawn = ((program: string, args: readonly string[], options: object) =>
    program === "podman"
      ? spawn("/bin/sh", ["-c", script, program, ...args], options)
      : spawn(program, args, options)) as typeof spawn;
  syncBuiltinESMExports();
}

export function restorePodman(): void {
  childProcess.spawn = spawn;
  syncBuiltinESMExports();
}
