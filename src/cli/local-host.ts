import { ownDirectory } from "../host/credentials.ts";
import { MusterError } from "../model/errors.ts";

export function directoryOf(options: { readonly directory?: string }): string {
  return options.directory ?? ownDirectory();
}

export function requireRoot(what: string): void {
  if (process.getuid?.() !== 0) throw new MusterError("MUSTER_NOT_ROOT", { what });
}
