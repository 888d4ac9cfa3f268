import { keptProperties } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { ResourceId } from "../../model/identifiers.ts";
import { SCORE_REASON_MAX } from "../../model/inputs.ts";
import type { ReportedStatus } from "../../model/inputs.ts";
import { hideSecrets, isSealed, isSecretName, mapTexts } from "../../model/secrets.ts";
import { Redaction } from "../../platform/redaction.ts";
import type { Secrets } from "../../platform/security/secrets.ts";

/** The reasons of a monitor quote the last line of a program. They enter the log, and all readers see them. */

interface Quoting {
  readonly resource: ResourceId;
  readonly reason?: string;
  readonly waits?: string;
  readonly stopProblem?: string;
  readonly status?: ReportedStatus;
}

/** Most variables are encrypted only because they are unknown. Hiding `true` or `5432` would garble a reason. */
const UNKNOWN_LENGTH_MIN = 8;

/** A report without the secret values of its resource, and without what has the form of a secret. */
export function withoutQuotedSecrets<One extends Quoting>(state: ClusterState, secrets: Secrets, report: One): One {
  const { resource, reason, waits, stopProblem, status } = report;
  const { warning, score } = status ?? {};
  if (!(reason || waits || stopProblem || warning || score?.reason)) return report;
  const { table, kept } = keptProperties(state, { verb: "resource.set", resource });
  // A variable often repeats the name of its role or image, which the advice in a reason needs.
  const { name: resourceName = "", group = "" } = state.tables.resources.get(resource) ?? {};
  const shown = JSON.stringify([resourceName, state.tables.groups.get(group)?.name, hideSecrets(table, kept)]);
  const known: string[] = [];
  mapTexts(table, kept, (text, { name }) => {
    const clear = isSealed(text) ? secrets.read(text) : "";
    if (isSecretName(name) || (clear.length >= UNKNOWN_LENGTH_MIN && !shown.includes(clear))) known.push(clear);
    return text;
  });
  const redaction = new Redaction(known, true);
  const texts = {
    ...(warning && { warning: { ...warning, text: redaction.text(warning.text) } }),
    ...(score && { score: { ...score, reason: redaction.text(score.reason).slice(0, SCORE_REASON_MAX) } }),
  };
  return {
    ...report,
    ...(reason && { reason: redaction.text(reason) }),
    ...(waits && { waits: redaction.text(waits) }),
    ...(stopProblem && { stopProblem: redaction.text(stopProblem) }),
    ...(status && { status: { ...status, ...texts } }),
  };
}
