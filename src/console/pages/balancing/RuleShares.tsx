import type { RuleView } from "../../../nlb/core/views.ts";
import { Actions } from "../../parts/Actions.tsx";

interface Props {
  readonly rule: RuleView;
  readonly nameOf: (host: number) => string;
}

type Share = RuleView["shares"][number];

/** Why it takes less than others; "" = nothing is wrong. */
function trouble({ isHealthy, state, capacity }: Share): string {
  if (!isHealthy) return "unhealthy";
  if (state !== "enabled") return state;
  return capacity < 100 ? `at ${capacity} % capacity` : "";
}

function percent({ parts, of }: Pick<Share, "parts" | "of">): string {
  return `${Math.round((100 * parts) / of)} %`;
}

/** One rule as a bar that its hosts share. */
export function RuleShares({ rule: { key, rule, shares, openConnections, health }, nameOf }: Props) {
  const without = shares.filter(({ parts }) => parts === 0);
  return (
    <div class="rule">
      <div class="card-head">
        <h3>
          <code>{key}</code>
          <span class="quiet">
            {rule.mode === "single"
              ? "single host"
              : rule.mode === "disabled"
                ? "blocked"
                : `by ${labels[rule.affinity]}`}
            , {openConnections} open on this host
          </span>
        </h3>
        <Actions kind="nlb rule" subjects={[{ name: key }]} inRow={1} />
      </div>
      <ul class="shares">
        {shares
          .filter(({ parts }) => parts > 0)
          .map((share) => (
            <li
              key={share.host}
              class={share.isHealthy && share.state === "enabled" ? "" : "warn"}
              style={{ flexGrow: share.parts / share.of }}
            >
              <strong>{nameOf(share.host)}</strong> {percent(share)} {trouble(share)}
            </li>
          ))}
      </ul>
      {without.length > 0 && (
        <p class="quiet">
          No traffic goes to{" "}
          {without.map((share) => `${nameOf(share.host)}${trouble(share) && ` (${trouble(share)})`}`).join(", ")}.
        </p>
      )}
      {health.reason !== null && <p class="refusal">{health.reason}</p>}
    </div>
  );
}

const labels = { none: "connection", single: "client", network: "client subnet" } as const;
