import { MusterError } from "../../model/errors.ts";
import { given, portsOf, timeIn, wholeNumber, wordOf } from "../../model/parsing/option-values.ts";
import { TIMEOUT_MINUTES_MAX, WEIGHT_MAX } from "./parameters.ts";
import type { HealthProbe, HostRule, MetricCommand, PortRule } from "./parameters.ts";

/** A port rule as people write it, on the command line and in the console. */
export interface RuleText {
  readonly address?: string;
  readonly ports?: string;
  readonly protocol?: string;
  readonly mode?: string;
  readonly affinity?: string;
  readonly affinityScope?: string;
  readonly affinityTimeout?: string;
  readonly weight?: string;
  readonly priority?: string;
  readonly probe?: string;
  readonly metric?: string;
  readonly every?: string;
}

export const PROTOCOLS = ["tcp", "udp", "both"] as const;
export const MODES = ["multiple", "single", "disabled"] as const;
export const AFFINITIES = ["none", "single", "network"] as const;
export const SCOPES = ["cluster", "rule"] as const;
export const EVERY_DEFAULT = "2s";
const EVERY_MAX_S = 3_600;
const PORT_MAX = 65_535;
const PRIORITY_MAX = 64;

/** Parses the cluster-wide settings. @throws MusterError that names the option */
export function fieldsOf(options: RuleText): Partial<PortRule> {
  const { address, protocol, mode, affinity, affinityScope, affinityTimeout, probe, metric } = options;
  const ports = options.ports === undefined ? undefined : portsOf(options.ports, "--ports");
  const everyMs = timeIn(1_000, options.every ?? EVERY_DEFAULT, "--every", 1, EVERY_MAX_S) * 1_000;
  return given({
    virtualAddress: address === undefined ? undefined : address.toLowerCase() === "all" ? null : address,
    startPort: ports?.startPort,
    endPort: ports?.endPort,
    protocol: protocol === undefined ? undefined : wordOf(protocol, "--protocol", PROTOCOLS),
    mode: mode === undefined ? undefined : wordOf(mode, "--mode", MODES),
    affinity: affinity === undefined ? undefined : wordOf(affinity, "--affinity", AFFINITIES),
    affinityScope: affinityScope === undefined ? undefined : wordOf(affinityScope, "--affinity-scope", SCOPES),
    timeoutMinutes:
      affinityTimeout === undefined
        ? undefined
        : timeIn(60_000, affinityTimeout, "--affinity-timeout", 0, TIMEOUT_MINUTES_MAX),
    probe: probe === undefined ? undefined : probeOf(probe, everyMs),
    metric: metric === undefined ? undefined : metricOf(metric, everyMs),
  });
}

/** Parses one host's settings for a rule. @throws MusterError that names the option */
export function ownOf({ weight, priority }: RuleText): Partial<HostRule> {
  return given({
    weight:
      weight === undefined
        ? undefined
        : weight.toLowerCase() === "equal"
          ? null
          : wholeNumber(weight, "--weight", 0, WEIGHT_MAX),
    handlingPriority: priority === undefined ? undefined : wholeNumber(priority, "--priority", 1, PRIORITY_MAX),
  });
}

function probeOf(text: string, everyMs: number): HealthProbe | null {
  if (text.toLowerCase() === "none") return null;
  const times = { intervalMs: everyMs, timeoutMs: everyMs };
  const portOf = (port: string): number => wholeNumber(port, "--probe", 1, PORT_MAX);
  const tcp = /^tcp:(\d+)$/i.exec(text);
  if (tcp !== null) return { kind: "tcp", port: portOf(tcp[1]!), ...times };
  const http = /^http:(\d+)(\/\S*)$/i.exec(text);
  if (http !== null) return { kind: "http", port: portOf(http[1]!), path: http[2]!, expectedStatus: 200, ...times };
  const command = /^command:(.+)$/i.exec(text);
  if (command !== null) return { kind: "command", command: command[1]!, ...times };
  throw new MusterError("MUSTER_PROPERTY_RANGE", {
    field: "--probe",
    value: text,
    range: "tcp:PORT, http:PORT/PATH, command:WORDS, none",
  });
}

function metricOf(text: string, everyMs: number): MetricCommand | null {
  return text.toLowerCase() === "none" ? null : { command: text, intervalMs: everyMs, timeoutMs: everyMs };
}
