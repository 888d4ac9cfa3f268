import { MusterError, invalid } from "../model/errors.ts";
import type { ErrorCode, ErrorDetails } from "../model/errors.ts";
import { muster } from "../model/text/quote.ts";

/**
 * An error of the lab: the code (and so the exit code) of the catalogue with the nearest meaning, in the words of the
 * lab.
 */
export class LabError extends MusterError {
  readonly #next: string;

  constructor(code: ErrorCode, message: string, next: string, details: ErrorDetails = {}, options?: ErrorOptions) {
    super(code, details, options);
    this.message = message;
    this.#next = next;
  }

  override get next(): string {
    return this.#next;
  }
}

export function labNotFound(name: string): LabError {
  return new LabError(
    "MUSTER_NODE_NOT_FOUND",
    `There is no lab named '${name}'.`,
    "List labs: muster lab list. Create one: muster lab up",
    { name },
  );
}

export function labExists(name: string): LabError {
  return new LabError(
    "MUSTER_NAME_IN_USE",
    `There is already a lab named '${name}'.`,
    `Choose another name with --name, or delete that lab: ${muster`lab down --name ${name}`}`,
    { field: "--name", name },
  );
}

export function hostNotFound(name: string, known: readonly string[]): LabError {
  return new LabError(
    "MUSTER_NODE_NOT_FOUND",
    `There is no host named '${name}' in the lab.`,
    `Hosts: ${known.join(", ")}.`,
    { name },
  );
}

export function networkNotFound(name: string, known: readonly string[]): LabError {
  return new LabError(
    "MUSTER_NETWORK_NOT_FOUND",
    `There is no network named '${name}'.`,
    `Networks: ${known.join(", ")}.`,
    { name },
  );
}

export function hostIsOff(lab: string, host: string): LabError {
  return new LabError(
    "MUSTER_NODE_NOT_AVAILABLE",
    `The host '${host}' is off.`,
    `Switch it on: ${muster`lab power-on ${host} --name ${lab}`}`,
    { node: host },
  );
}

export function hostIsOn(lab: string, host: string): LabError {
  return new LabError(
    "MUSTER_NODE_NOT_AVAILABLE",
    `The host '${host}' is already on.`,
    `To restart it, switch it off first: ${muster`lab power-off ${host} --name ${lab}`}`,
    { node: host },
  );
}

export function clockCannotStop(lab: string, host: string): MusterError {
  return invalid(
    "--machine",
    `the clock of '${host}' cannot be stopped in this lab. ` +
      `Let it run: ${muster`lab pause ${host} --machine --clock-runs --name ${lab}`}. ` +
      "Or create another lab: muster lab up --own-clocks",
  );
}

export function hostIsPaused(lab: string, host: string): LabError {
  return new LabError(
    "MUSTER_NODE_NOT_AVAILABLE",
    `The host '${host}' is already paused.`,
    `Resume it first: ${muster`lab resume ${host} --name ${lab}`}`,
    { node: host },
  );
}

export function switchIsGone(lab: string): LabError {
  return new LabError(
    "MUSTER_NODE_NOT_AVAILABLE",
    `The switch of the lab '${lab}' does not run: its process was killed, or the machine was restarted.`,
    `Delete what is left: ${muster`lab down --name ${lab}`}`,
    { node: lab },
  );
}
