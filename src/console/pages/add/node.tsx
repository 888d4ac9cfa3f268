import { useState } from "preact/hooks";
import { call, Refusal } from "../../data/api.ts";
import { nodes } from "../../data/live.ts";
import { session } from "../../data/session.ts";
import { CommandLine } from "../../parts/CommandLine.tsx";
import { NodeLink } from "../../parts/links.tsx";
import { Waiting } from "../../parts/Waiting.tsx";
import { OneMachine } from "./OneMachine.tsx";

interface Issued {
  readonly token: string;
  readonly expiresAtWallMs: number;
}

/** A token, the command for the other machine, and the moment when it has joined. */
export function View() {
  const [issued, setIssued] = useState<Issued | null>(null);
  const [known, setKnown] = useState<readonly string[]>([]);
  const [refusal, setRefusal] = useState<Refusal | null>(null);
  const make = async (): Promise<void> => {
    setKnown(nodes.peek().map(({ name }) => name));
    try {
      setIssued(await call<Issued>("POST", "/join-tokens", { body: {} }));
    } catch (error) {
      setRefusal(error as Refusal);
    }
  };
  if (session.value?.isOnOneMachine === true) return <OneMachine />;
  const joined =
    issued === null ? [] : nodes.value.filter(({ name, state }) => state === "Up" && !known.includes(name));
  return (
    <ol class="steps">
      <li>Install the same version of Muster on the new machine.</li>
      <li>
        <p>Create a join token. It is valid for one machine and expires in an hour.</p>
        {issued === null && (
          <p class="helps">
            <button type="button" class="primary" onClick={() => void make()}>
              Create token
            </button>
            <CommandLine line="muster node token" />
          </p>
        )}
        {refusal !== null && <Waiting of={{ refusal }} />}
      </li>
      {issued !== null && (
        <li>
          <p>Run this on the new machine as root:</p>
          <CommandLine line={`muster node join ${issued.token}`} />
          <p aria-live="polite" class={joined.length === 0 ? "quiet" : "good"}>
            {joined.length === 0 ? "Waiting for the machine to join…" : "Joined: "}
            {joined.map(({ name }) => (
              <NodeLink key={name} name={name} />
            ))}
          </p>
        </li>
      )}
    </ol>
  );
}
