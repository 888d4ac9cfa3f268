import { useState } from "preact/hooks";
import { quoteCommandLine } from "../../../model/command-line.ts";
import { witnessProperties } from "../../../model/properties/witness.ts";
import type { PropertyTable } from "../../../model/property-definition.ts";
import type { WitnessKind } from "../../../model/states.ts";
import type { QuorumView } from "../../../model/views.ts";
import { useAnswer } from "../../data/answers.ts";
import { command, Refusal } from "../../data/api.ts";
import { say } from "../../data/notices.ts";
import { session } from "../../data/session.ts";
import { CommandLine } from "../../parts/CommandLine.tsx";
import { Choice, Field } from "../../parts/Field.tsx";
import { Waiting } from "../../parts/Waiting.tsx";
import { OneMachine } from "./OneMachine.tsx";

const kinds: Readonly<Partial<Record<WitnessKind, string>>> = {
  daemon: "Witness daemon on another machine",
  fileShare: "File share that every node has mounted",
  cloud: "S3-compatible object store",
  disk: "Shared disk with SCSI-3 reservations",
};

/** Where the deciding vote lies. It gets the vote only once it has answered. */
export function View() {
  const quorum = useAnswer("quorum show", "", ["quorum", "node", "cluster"]);
  const [kind, setKind] = useState<WitnessKind>("daemon");
  const [values, setValues] = useState<Readonly<Record<string, string>>>({});
  const [refusal, setRefusal] = useState<Refusal | null>(null);
  const [isTrying, setTrying] = useState(false);
  const now = quorum.value.value;
  if (session.value?.isOnOneMachine === true) return <OneMachine />;
  if (now === null) return <Waiting of={quorum.value} />;
  const table: PropertyTable = witnessProperties[kind].filter(({ stored }) => stored !== true);
  const given = Object.fromEntries(table.flatMap(({ name }) => (values[name] ? [[name, values[name]]] : [])));
  const send = async (witness: { readonly kind: WitnessKind; readonly properties: typeof given } | null) => {
    setTrying(true);
    setRefusal(null);
    try {
      await command({ verb: "quorum.set", witness });
      say(witness === null ? "The witness was removed." : "The witness is configured.");
    } catch (error) {
      setRefusal(error as Refusal);
    }
    setTrying(false);
  };
  const words = Object.entries(given).map(([name, value]) => `${name}=${witnessSecret(table, name) ? "…" : value}`);
  return (
    <>
      <Current quorum={now} />
      <form
        class="wizard"
        onSubmit={(event) => {
          event.preventDefault();
          void send({ kind, properties: given });
        }}
      >
        <Choice
          label="Witness type"
          value={kind}
          onChange={(one) => setKind(one as WitnessKind)}
          of={kinds as Record<string, string>}
        />
        {kind === "daemon" && (
          <p>
            Start it on that machine first. It prints its fingerprint and admission code:{" "}
            <CommandLine line="muster witness serve" />
          </p>
        )}
        <Properties table={table} values={values} onChange={setValues} />
        <CommandLine line={`muster ${quoteCommandLine(["witness", "set", kind, ...words])}`} />
        {refusal !== null && <Waiting of={{ refusal }} />}
        <button type="submit" class="primary" disabled={isTrying}>
          {isTrying ? "Working…" : "Use this witness"}
        </button>
      </form>
      {now.witness !== null && (
        <p class="helps">
          <button type="button" disabled={isTrying} onClick={() => void send(null)}>
            Remove witness
          </button>
          <CommandLine line="muster witness remove" />
        </p>
      )}
    </>
  );
}

function Current({ quorum: { witness, sentences } }: { readonly quorum: QuorumView }) {
  return (
    <>
      <p>
        {witness === null
          ? "No witness is configured: only the nodes vote."
          : `Current witness (${witness.kind}): ${witness.reason}`}
      </p>
      {witness?.state === "Failed" && (
        <p class="refusal" role="alert">
          This witness is not working. Check that it is reachable, or correct its settings below.
        </p>
      )}
      <ul class="facts">
        {sentences.map((text) => (
          <li key={text}>{text}</li>
        ))}
      </ul>
    </>
  );
}

interface PropertiesProps {
  readonly table: PropertyTable;
  readonly values: Readonly<Record<string, string>>;
  readonly onChange: (values: Readonly<Record<string, string>>) => void;
}

function Properties({ table, values, onChange }: PropertiesProps) {
  return (
    <>
      {table.map(({ name, description, required, secret }) => (
        <Field
          key={name}
          label={name}
          value={values[name] ?? ""}
          onChange={(value) => onChange({ ...values, [name]: value })}
          hint={description}
          isRequired={required === true}
          isSecret={secret === true}
        />
      ))}
    </>
  );
}

function witnessSecret(table: PropertyTable, name: string): boolean {
  return table.find((one) => one.name === name)?.secret === true;
}
