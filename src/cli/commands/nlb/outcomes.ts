import type { CommandForecast, NlbStatus } from "../../../nlb/host/facade.ts";
import { HOST_STATE_LABELS } from "../../../nlb/host/health.ts";
import { resultText } from "../../../nlb/host/refusals.ts";
import { table } from "../../output.ts";

/** Formats the dry run of a host or rule command. */

export function forecastText({ hosts, rules, defaultHost }: CommandForecast, status: NlbStatus): string {
  const answers = hosts.map((outcome) => [
    String(outcome.host),
    HOST_STATE_LABELS[status.hosts.find(({ id }) => id === outcome.host)?.state ?? "notHeard"],
    resultText(outcome),
  ]);
  const shares = rules.flatMap(({ key, of, shares: all }) =>
    all.map(({ host, before, after }) => [key, String(host), shareText(before, of), shareText(after, of)]),
  );
  const moves = rules.flatMap(({ key, of, moves: all }) =>
    all.map(({ from, to, parts }) => {
      const buckets = of === 1 ? "" : ` (buckets ${rangesText(parts)})`;
      return `  '${key}': ${parts.length} of ${of} from ${hostText(from)} to ${hostText(to)}${buckets}`;
    }),
  );
  const isMoved = defaultHost.before !== defaultHost.after;
  const lines = [
    ...moves,
    ...(isMoved
      ? [`  what no rule covers: from ${hostText(defaultHost.before)} to ${hostText(defaultHost.after)}`]
      : []),
  ];
  return [
    table(["HOST", "STATE NOW", "EXPECTED RESULT"], answers),
    "",
    table(["RULE", "HOST", "NOW", "THEN"], shares),
    "",
    "Moves:",
    ...(lines.length === 0 ? ["  none"] : lines),
  ].join("\n");
}

function shareText(parts: number, of: number): string {
  return of === 0 ? "-" : `${((100 * parts) / of).toFixed(1)}%`;
}

function hostText(host: number): string {
  return host === 0 ? "no host" : `host ${host}`;
}

/** `0-3, 7` */
function rangesText(parts: readonly number[]): string {
  const texts: string[] = [];
  for (let at = 0; at < parts.length;) {
    let end = at;
    while (parts[end + 1] === parts[end]! + 1) end++;
    texts.push(at === end ? `${parts[at]}` : `${parts[at]}-${parts[end]}`);
    at = end + 1;
  }
  return texts.join(", ");
}
