import { endpointsOfRole, restoreShared } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { counted } from "../../drivers/backups/path-lists.ts";
import type { FileServerView } from "../../model/file-servers/settings.ts";
import type { RehearsedRole } from "../../model/standby/rehearsal.ts";
import { endpointText } from "../../model/status/client-checks.ts";
import { RISK_CONDITIONS } from "../../model/status/conditions.ts";
import type { GroupView, ResourceView } from "../../model/views.ts";
import { monotonicMs, pollUntil } from "../../platform/clock.ts";
import type { PlannedRole } from "./rehearsal-backups.ts";
import type { RehearsalHost } from "./rehearsal-host.ts";

/** Watches the roles in the cluster of a rehearsal, until each has a verdict. */

/** How long a finding must last to become the verdict. */
export const PATIENCE_MS = {
  /** Longer than the interval of a health check, so that a program which fails soon after its start is found. */
  serving: 15_000,
  failed: 20_000,
  /** A program without a health check is online before it listens. */
  unreachable: 120_000,
  starting: 900_000,
} as const;

export type Patience = Readonly<Record<keyof typeof PATIENCE_MS, number>>;

const POLL_MS = 2_000;

interface Finding {
  readonly is: keyof Patience;
  readonly text: string;
  /** Of its resources. A role that is restarted between two checks is not serving steadily. */
  readonly failures: number;
}

interface Views {
  readonly state: ClusterState;
  readonly roles: readonly GroupView[];
  readonly resources: readonly ResourceView[];
  readonly servers: readonly FileServerView[];
}

export interface CheckOptions {
  readonly patience: Patience;
  readonly signal: AbortSignal;
  /** What the restore has reported about a role, as a clause; null = nothing. */
  readonly problemOf: (role: PlannedRole) => string | null;
}

export async function checkRoles(host: RehearsalHost, roles: readonly PlannedRole[], options: CheckOptions) {
  const { patience, signal } = options;
  const found = new Map<string, Finding & { readonly sinceMs: number }>();
  const isSettled = async (): Promise<boolean> => {
    const views = await viewsOf(host);
    for (const role of roles) {
      const now = await findingOf(host, views, role, options);
      const before = found.get(role.name);
      const isSame = before?.is === now.is && before.failures === now.failures;
      found.set(role.name, { ...now, sinceMs: isSame ? before.sinceMs : monotonicMs() });
    }
    return found.values().every(hasLasted);
  };
  const hasLasted = ({ is, sinceMs }: Finding & { sinceMs: number }): boolean =>
    monotonicMs() - sinceMs >= patience[is];
  await pollUntil(isSettled, { everyMs: POLL_MS, limitMs: patience.starting + patience.unreachable, signal });
  signal.throwIfAborted();
  return [...found].map(([role, finding]): RehearsedRole => {
    if (finding.is !== "serving") return { role, hasPassed: false, text: finding.text };
    const hasPassed = hasLasted(finding);
    return { role, hasPassed, text: hasPassed ? finding.text : "it starts, but does not keep running" };
  });
}

async function viewsOf(host: RehearsalHost): Promise<Views> {
  const list = async (name: string) => JSON.parse(await host.ask(`/v1/${name}`));
  const [roles, resources, servers] = await Promise.all([list("groups"), list("resources"), list("file-servers")]);
  return { roles, resources, servers, state: restoreShared(await host.ask("/v1/state")) };
}

/** The sentences of the cluster, as part of another. */
export function asClause(text: string): string {
  return text
    .trim()
    .replace(/\.$/, "")
    .replace(/^[A-Z](?=[a-z ])/, (first) => first.toLowerCase());
}

async function findingOf(host: RehearsalHost, views: Views, planned: PlannedRole, options: CheckOptions) {
  const { name } = planned;
  const role = views.roles.find((one) => one.name === name);
  const own = views.resources.filter((one) => role?.resources.includes(one.name));
  const failures = own.reduce((sum, one) => sum + one.failures.count, 0);
  const finding = (is: Finding["is"], text: string): Finding => ({ is, text, failures });
  const lacking = planned.resources.find((resource) => !own.some((one) => one.name === resource));
  if (role === undefined || lacking !== undefined)
    return finding("failed", options.problemOf(planned) ?? `its resource '${lacking}' was not restored`);
  const down = own.filter(({ state, wantedState }) => wantedState === "Online" && state !== "Online");
  if (role.state === "Pending") return finding("starting", `it has not started: ${asClause(role.reason.text)}`);
  if (down.length > 0 || !["Online", "PartialOnline"].includes(role.state)) {
    const failed = down.find(({ state }) => state === "Failed");
    const text = failed
      ? `resource '${failed.name}': ${asClause(failed.reason.text)}`
      : `it does not start: ${asClause(role.reason.text)}`;
    return finding("failed", options.problemOf(planned) ?? text);
  }
  const condition = role.conditions?.find(({ kind }) => !RISK_CONDITIONS.includes(kind));
  if (condition !== undefined) return finding("failed", asClause(condition.text));
  const shares = views.servers.filter((one) => one.role === name).flatMap((one) => one.shares);
  const broken = shares.find(({ state }) => state !== "Online" && state !== "NotChecked");
  if (broken !== undefined)
    return finding("unreachable", `its share '${broken.name}' does not work: ${asClause(broken.reason)}`);
  const endpoints = endpointsOfRole(views.state, name);
  const opened = shares.filter(({ state }) => state === "Online").length;
  const ofShares =
    shares.length === 0 ? "" : `. A probe has opened ${opened} of its ${counted(shares.length, "share")}`;
  const healthy = `it is online, and passes its health checks${ofShares}`;
  if (typeof endpoints === "string") return finding("serving", `${healthy}. No client has connected: ${endpoints}`);
  for (const endpoint of endpoints)
    if (!(await host.reaches(endpoint)))
      return finding("unreachable", `it is online, but a client cannot connect to ${endpointText(endpoint)}`);
  return finding("serving", `${healthy}. A client has connected to ${endpoints.map(endpointText).join(", ")}`);
}
