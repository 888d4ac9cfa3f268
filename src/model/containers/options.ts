import { invalid } from "../errors.ts";
import { plainPathOf } from "./volumes.ts";

/** The items of a container's property `Options`: further options of `podman run`, each as one word. */

export const OPTIONS = "Options";

/** With these, the container would leave the control group or lose the mark of its role, or outlive its client. */
const ESCAPES = /^--(detach|cgroups|cgroup-parent|pod|pod-id-file|restart|name|pull|rm|remote|replace|pidfile)(=|$)/;
/** Podman splits the value at commas, and later releases also accept RLIMIT_LOCKS. */
const LOSES_MARK = /^--ulimit=(.*locks|(.*,)?\W*host)/is;

/** Options that a property stands for, so that Muster knows what is published, kept and secret. */
const PROPERTIES: readonly (readonly [option: RegExp, property: string])[] = [
  [/^(net|network|network-alias|ip|ip6|mac-address)$/, "NodeNetwork or Aliases"],
  [/^(publish|publish-all)$/, "Ports"],
  [/^(volume|volumes-from|mount|image-volume)$/, "Volumes"],
  [/^(userns|uidmap|gidmap|subuidname|subgidname)$/, "NodeUsers"],
  [/^(env|env-file|env-host)$/, "Environment"],
  [/^user$/, "User"],
  [/^entrypoint$/, "Entrypoint"],
  [/^hostname$/, "Hostname"],
  [/^add-host$/, "ExtraHosts"],
  [/^dns(-search|-opt|-option)?$/, "NameServers"],
  [/^(memory|cpus|pids-limit)$/, "MemoryMax, CPUQuota or TasksMax"],
  [/^health/, "HealthCheckCommand"],
  [/^(rootfs|hooks-dir|log-driver)$/, "Image"],
];

/**
 * These act only inside the container. Of any other option, Muster assumes that it gives access to the node. A raised
 * priority could starve the cluster, and keep-groups passes on the groups of the node's root.
 */
const CONFINED = new RegExp(
  "^--(init|tty|read-only|workdir=.*|tmpfs=.*|shm-size=.*|sysctl=.*|cap-drop=.*|label=.*|" +
    "ulimit=(?!.*(rtprio|nice)).*|group-add=(?!.*keep-groups).*|" +
    "stop-signal=.*|tz=.*|umask=.*|security-opt=no-new-privileges|" +
    "cap-add=(?!(CAP_)?(ALL|SYS_ADMIN|SYS_MODULE|SYS_RAWIO|BPF|PERFMON)$)\\w+)$",
  "i",
);

/** Why a container cannot have this option, as a clause; null = it can. */
export function whyNoOption(option: string): string | null {
  const name = /^--([a-z][a-z0-9-]*)(=|$)/.exec(option)?.[1];
  if (name === undefined) return `write '${option}' in its long form and as one word, such as --shm-size=1g`;
  if (ESCAPES.test(option) || LOSES_MARK.test(option))
    return `leave out ${option}: the cluster starts and stops the container`;
  const property = PROPERTIES.find(([pattern]) => pattern.test(name))?.[1];
  return property === undefined ? null : `leave out --${name}, and use the property ${property}`;
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT */
export function checkOptions(options: readonly string[]): void {
  for (const option of options) {
    const problem = whyNoOption(option);
    if (problem !== null) throw invalid(OPTIONS, problem);
  }
}

export function isConfinedOption(option: string): boolean {
  return CONFINED.test(option);
}

/** The paths at which these options mount memory. */
export function temporaryPathsOf(options: readonly string[]): string[] {
  return options.flatMap((option) => plainPathOf(/^--tmpfs=([^:]+)/.exec(option)?.[1] ?? "") ?? []);
}

/** The directory of `--workdir`; null = that of the image applies. */
export function workingDirectoryOf(options: readonly string[]): string | null {
  const given = options.findLast((option) => option.startsWith("--workdir=/"));
  return given === undefined ? null : given.slice("--workdir=".length);
}
