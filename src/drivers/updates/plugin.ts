import type { PackageUpdate } from "../../model/updates/tasks.ts";
import type { Shell } from "./shell.ts";

/** The context of a plug-in. */
export interface Context {
  readonly shell: Shell;
  readonly nodeName: string;
  readonly clusterId: string;
  /** Adds whole sentences to the result. */
  warn(text: string): void;
}

/** The updates that a plug-in would install, or has installed. */
export interface Changes {
  readonly updates: readonly PackageUpdate[];
  /** The installed files of these packages. */
  readonly files: readonly string[];
  /** Why they need a reboot, as a clause, if only the plug-in can know that. */
  readonly reboot?: string;
}

/** A source of updates. Each method throws an Error with whole sentences. */
export interface Plugin {
  /** Installs nothing, and fails if `install` is certain to fail. */
  scan(): Promise<Changes>;
  download(): Promise<void>;
  /** Repairs an interrupted installation, installs, and verifies the result. */
  install(): Promise<Changes>;
}
