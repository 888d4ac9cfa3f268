import { basename, resolve } from "node:path";
import { invalid } from "../model/errors.ts";
import { parseCommandLine } from "../model/parsing/command-line.ts";
import { PORT } from "../model/properties/references.ts";
import type { Examining, PrivateValues, ResourceContext, SpawnOptions } from "../monitor/resource-type.ts";
import { wildcardPorts } from "../platform/listening-ports.ts";
import type { SystemUser } from "../platform/users.ts";
import { findUser } from "../platform/users.ts";

/** Where and as what the programs of a Generic Application run, and whether this node has all that. */

/** For all programs of the resource. @param user null = that of the service */
export function placeOf({ values, workingDirectory }: ResourceContext, user: SystemUser | null): SpawnOptions {
  const own: Record<string, string> =
    user === null ? {} : { HOME: user.home, USER: user.name, LOGNAME: user.name, SHELL: user.shell };
  return {
    currentDirectory: directoryOf(values, workingDirectory),
    environment: { ...own, ...environmentOf(values) },
    user,
  };
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT when this node does not have the user */
export async function userOf(values: PrivateValues): Promise<SystemUser | null> {
  const wanted = text(values, "User");
  if (wanted === "") return null;
  const user = await findUser(wanted);
  if (user === null) throw invalid("User", `this node has no user '${wanted}'`);
  return user;
}

/** NAME=VALUE pairs as an object. @throws MusterError MUSTER_INVALID_ARGUMENT */
export function environmentOf(values: PrivateValues): Record<string, string> {
  const environment: Record<string, string> = {};
  for (const pair of values["Environment"] as readonly string[]) {
    const equals = pair.indexOf("=");
    if (equals < 1 || pair.includes("\0")) throw invalid("Environment", `'${pair}' is not NAME=VALUE`);
    environment[pair.slice(0, equals)] = pair.slice(equals + 1);
  }
  return environment;
}

/** Why the program cannot run here, as a clause; null = it can. StopSignal replaces a missing StopCommand. */
export async function whyNotHere(values: PrivateValues, place: Examining): Promise<string | null> {
  const { probe } = place;
  const directory = directoryOf(values, place.workingDirectory);
  const path = environmentOf(values)["PATH"] ?? process.env["PATH"];
  const user = text(values, "User");
  return (
    about("CurrentDirectory", await probe.whyNoDirectory(directory)) ??
    (await whyNoCommand(values, "CommandLine", place, directory, path)) ??
    (await whyNoCommand(values, "HealthCheckCommand", place, directory, path)) ??
    about("User", user === "" ? null : await probe.whyNoUser(user)) ??
    about("CurrentDirectory", place.isReadinessCheck ? await probe.whyNoSpace(directory) : null) ??
    (await whyPortIsTaken(values, place))
  );
}

/** In a readiness check: whether another process has the resource's Port. A clause; null = none does. */
export async function whyPortIsTaken(values: PrivateValues, { probe, mayRunHere }: Examining): Promise<string | null> {
  const port = Number(values[PORT] ?? 0);
  if (port === 0 || mayRunHere || !(await probe.once("ports", wildcardPorts)).has(port)) return null;
  return `${PORT}: another process listens on port ${port}. To find it: ss -ltnp sport = :${port}`;
}

/** Programs whose first argument, unless it is an option, is a script that must exist. */
const INTERPRETERS = /^(python[\d.]*|node|nodejs|sh|bash|dash|perl|ruby|php[\d.]*)$/;

/** Why a property's command line cannot run here, as a clause; null = it can. @param path the variable PATH */
export async function whyNoCommand(
  values: PrivateValues,
  property: string,
  place: Examining,
  directory: string,
  path: string | undefined,
): Promise<string | null> {
  return about(
    property,
    await whyNotRunnable(parseCommandLine(text(values, property), property), place, directory, path),
  );
}

/** The same for a program and its arguments. */
export async function whyNotRunnable(
  [program, first = "", second = ""]: readonly string[],
  { probe, isReadinessCheck }: Examining,
  directory: string,
  path: string | undefined,
): Promise<string | null> {
  if (program === undefined) return null;
  const name = basename(program);
  const script = name === "java" && first === "-jar" ? second : INTERPRETERS.test(name) ? first : "";
  // Some interpreters add an extension, and systemd expands variables.
  const isFile = isReadinessCheck && /^[^-$][^$]*\.\w+$/.test(script);
  const problem = await probe.whyNoProgram(program, directory, path);
  return problem ?? (isFile ? probe.whyNoFile(resolve(directory, script)) : null);
}

/** A problem, with the property that it is about in front. */
export function about(property: string, problem: string | null): string | null {
  return problem === null ? null : `${property}: ${problem}`;
}

function directoryOf(values: PrivateValues, workingDirectory: string): string {
  const directory = text(values, "CurrentDirectory");
  return directory === "" ? workingDirectory : directory;
}

export function text(values: PrivateValues, name: string): string {
  return String(values[name] ?? "");
}
