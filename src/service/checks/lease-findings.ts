import type { LeaseHost } from "../../consensus/lease/thread/host.ts";
import type { NodeFinding } from "../../model/findings.ts";
import { detectionTimeOf, TOKEN_MS_MAX } from "../../model/heartbeat.ts";
import { muster } from "../../model/text/quote.ts";

const LEASE_PER_TOKEN = 1.5;

/** Conditions that delay lease renewals, now or under load. */
export function leaseFindings(
  name: string,
  lease: Pick<LeaseHost, "late" | "realTimeProblem">,
  isEngineRealTime: boolean | null,
  nowMs: number,
): NodeFinding[] {
  const findings: NodeFinding[] = [];
  const worst = lease.late.worst(nowMs);
  if (worst !== null)
    findings.push({
      code: "lease",
      text:
        `The lease of ${name} is repeatedly renewed late, and has ${worst.leftMs > 0 ? "nearly " : ""}expired. ` +
        `While it is expired, clients do not reach the roles of ${name}. The machine or its network is overloaded. ` +
        "If that cannot be changed, increase DetectionTime.",
      command: detectLater(worst.leaseMs / LEASE_PER_TOKEN),
    });
  const problem = realTimeProblem(lease.realTimeProblem, isEngineRealTime);
  if (problem !== null)
    findings.push({
      code: "realTime",
      text: `When the machine of ${name} is busy, its roles may pause or move: ${problem}.`,
      command: muster`node show ${name}`,
    });
  return findings;
}

/** As a clause; null = all that needs it has it. @param isEngineRealTime null = not known */
function realTimeProblem(ofLease: string | null, isEngineRealTime: boolean | null): string | null {
  const refused = [...(isEngineRealTime === false ? ["corosync"] : []), ...(ofLease === null ? [] : ["its lease"])];
  return refused.length === 0 ? null : `the system refused real-time priority to ${refused.join(" and ")}`;
}

/** The command that doubles the detection time. It shows first what that means. */
function detectLater(tokenMs: number): string {
  return 2 * tokenMs > TOKEN_MS_MAX
    ? "muster cluster show"
    : muster`cluster set DetectionTime=${detectionTimeOf(2 * tokenMs) / 1_000}s --dry-run`;
}
