import { here, others } from "../data/elsewhere.ts";
import { connection, overview } from "../data/live.ts";
import { Age } from "../parts/Age.tsx";

const OTHERS_MAX = 5;

/** Warns when the displayed state may be stale. */
export function Banner() {
  const link = connection.value;
  const last = overview.value;
  if (link.kind === "lost")
    return (
      <p class="banner bad" role="alert">
        <strong>{last?.answeredBy.node ?? location.host} is not responding.</strong> What you see is{" "}
        <Age atMs={link.sinceMs} isLength /> old.{" "}
        {others.value.length > 0 && "Switching to the first node that responds: "}
        {others.value.slice(0, OTHERS_MAX).map(({ node, url }) => (
          <a key={url} class="other" href={here(url)}>
            {node ?? "the cluster's address"}
          </a>
        ))}
      </p>
    );
  if (last === null || last.answeredBy.phase === "active") return null;
  return (
    <p class="banner warn" role="alert">
      <strong>{last.answeredBy.node} is not an active cluster member.</strong> This is its last known state.{" "}
      {last.answeredBy.reason}
    </p>
  );
}
