import { useState } from "preact/hooks";
import type { OutputLine } from "../../../model/history.ts";
import { useFresh } from "../../data/answers.ts";
import { call } from "../../data/api.ts";
import { Waiting } from "../../parts/Waiting.tsx";

const LINES = "40";

/** What the programs of a role wrote last; asked for when somebody wants to read it. */
export function Output({ role }: { readonly role: string }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <details class="output" onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>Program output</summary>
      {isOpen && <Lines role={role} />}
    </details>
  );
}

function Lines({ role }: { readonly role: string }) {
  const path = `/groups/${encodeURIComponent(role)}/log`;
  const answer = useFresh(
    () => call<readonly OutputLine[]>("GET", path, { query: { lines: LINES } }),
    `output ${role}`,
    ["resource"],
  );
  const { value } = answer.value;
  if (value === null) return <Waiting of={answer.value} />;
  if (value.length === 0) return <p class="quiet">No output yet.</p>;
  return (
    <pre>
      {value.map(({ atMs, node, text }) => `${new Date(atMs).toLocaleTimeString()} ${node} ${text}`).join("\n")}
    </pre>
  );
}
