import { demoRefusal } from "../../../model/demo.ts";
import type { DemoRequest, DemoStatus } from "../../../model/demo.ts";
import { useFresh } from "../../data/answers.ts";
import { call } from "../../data/api.ts";
import { roles } from "../../data/live.ts";
import { showNotice } from "../../data/notices.ts";
import { session } from "../../data/session.ts";
import { Card } from "../../parts/Card.tsx";
import { StateIcon } from "../../parts/StateMark.tsx";

const FOLLOWING = { on: ["node", "role"], everyMs: 500 } as const;

function send({ node, action }: DemoRequest): void {
  call("POST", `/demo/nodes/${encodeURIComponent(node)}/${action}`).catch((error: Error) =>
    showNotice(error.message, true),
  );
}

/** Crashes the nodes of `muster try`, and starts them again. */
export function Demo() {
  const demo = useFresh(() => call<DemoStatus>("GET", "/demo"), "", FOLLOWING).value;
  if (demo === null || demo.nodes.length < 2 || session.value!.access !== "Full") return null;
  const page = demo.url !== null && (
    <a href={demo.url} target="_blank" rel="noreferrer">
      Open the role's page
    </a>
  );
  return (
    <Card title="Try a failover" tools={page}>
      <p class="quiet">Crash a node that runs a role. Another node starts the role at the same address.</p>
      <ul class="problems steps">
        {demo.nodes.map(({ name: node, isRunning }) => {
          const request = { node, action: isRunning ? "crash" : "start" } as const;
          const owned = roles.value.filter((role) => role.node === node).map(({ name }) => name);
          const running = owned.length === 0 ? "is standing by" : `runs ${owned.join(", ")}`;
          return (
            <li key={node}>
              <StateIcon variant={isRunning ? "good" : "off"} />
              <p>
                <strong>{node}</strong> {isRunning ? running : "has crashed"}
              </p>
              <button
                type="button"
                class="small"
                disabled={demoRefusal(demo, request) !== null}
                onClick={() => send(request)}
              >
                {isRunning ? `Crash ${node}` : `Bring ${node} back`}
              </button>
            </li>
          );
        })}
      </ul>
      <output>{demo.lastOutage}</output>
    </Card>
  );
}
