import { useState } from "preact/hooks";
import { ruleKey } from "../../../nlb/core/parameters.ts";
import type { ClusterParameters, PortRule } from "../../../nlb/core/parameters.ts";
import { call, Refusal } from "../../data/api.ts";
import { CommandLine } from "../../parts/CommandLine.tsx";
import { Dialog } from "../../parts/Dialog.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

interface Outcome {
  /** Parts that would change hands, by rule. */
  readonly moves: Readonly<Record<string, number>> | null;
}

type Step =
  | { readonly kind: "asking" }
  | { readonly kind: "planned"; readonly outcome: Outcome }
  | { readonly kind: "done" }
  | { readonly kind: "refused"; readonly refusal: Refusal };

const affinities = {
  none: "None: spreads connections most evenly",
  single: "Single: each client stays with one host",
  network: "Network: each client subnet stays with one host",
} as const;

/** Which ports are shared, and how: planned first, then made on all hosts. */
export function NewRule({ cluster, onClose }: { readonly cluster: ClusterParameters; readonly onClose: () => void }) {
  const [rule, setRule] = useState<PortRule>(() => firstRule());
  const [step, setStep] = useState<Step>({ kind: "asking" });
  const change = (values: Partial<PortRule>): void => {
    setRule({ ...rule, ...values });
    setStep({ kind: "asking" });
  };
  const send = async (isDryRun: boolean): Promise<void> => {
    const body = { kind: "addRule", rule, own: {} };
    const query = { dryRun: isDryRun ? "true" : undefined };
    try {
      const outcome = await call<Outcome>("POST", "/nlb/changes", { body, query });
      setStep(isDryRun ? { kind: "planned", outcome } : { kind: "done" });
    } catch (error) {
      setStep({ kind: "refused", refusal: error as Refusal });
    }
  };
  return (
    <Dialog
      title="New port rule"
      onClose={onClose}
      actions={
        step.kind !== "done" && (
          <button type="button" class="primary" onClick={() => void send(step.kind !== "planned")}>
            {step.kind === "planned" ? "Create rule" : "Preview"}
          </button>
        )
      }
    >
      <Fields rule={rule} cluster={cluster} onChange={change} />
      <CommandLine line={lineOf(rule)} />
      <div aria-live="polite">
        <Result step={step} rule={rule} />
      </div>
    </Dialog>
  );
}

function firstRule(): PortRule {
  const none = { timeoutMinutes: 0, probe: null, metric: null } as const;
  const how = { protocol: "tcp", mode: "multiple", affinity: "none", affinityScope: "cluster" } as const;
  return { virtualAddress: null, startPort: 80, endPort: 80, ...how, ...none };
}

interface FieldsProps {
  readonly rule: PortRule;
  readonly cluster: ClusterParameters;
  readonly onChange: (values: Partial<PortRule>) => void;
}

function Fields({ rule, cluster, onChange }: FieldsProps) {
  return (
    <div class="fields">
      <label>
        First port
        <input
          type="number"
          min={0}
          max={65_535}
          value={rule.startPort}
          onInput={({ currentTarget: { valueAsNumber: port } }) => onChange({ startPort: port, endPort: port })}
        />
      </label>
      <label>
        Last port
        <input
          type="number"
          min={rule.startPort}
          max={65_535}
          value={rule.endPort}
          onInput={(event) => onChange({ endPort: event.currentTarget.valueAsNumber })}
        />
      </label>
      <label>
        Protocol
        <select
          value={rule.protocol}
          onChange={(event) => onChange({ protocol: event.currentTarget.value as PortRule["protocol"] })}
        >
          {["tcp", "udp", "both"].map((one) => (
            <option key={one}>{one}</option>
          ))}
        </select>
      </label>
      <label>
        Address
        <select
          value={rule.virtualAddress ?? ""}
          onChange={(event) => onChange({ virtualAddress: event.currentTarget.value || null })}
        >
          <option value="">all</option>
          {[cluster.primaryAddress, ...cluster.additionalAddresses].map((one) => (
            <option key={one}>{one}</option>
          ))}
        </select>
      </label>
      <label class="wide">
        Affinity
        <select
          value={rule.affinity}
          onChange={(event) => onChange({ affinity: event.currentTarget.value as PortRule["affinity"] })}
        >
          {Object.entries(affinities).map(([value, text]) => (
            <option key={value} value={value}>
              {text}
            </option>
          ))}
        </select>
      </label>
    </div>
  );
}

function lineOf({ startPort, endPort, protocol, virtualAddress, affinity }: PortRule): string {
  const ports = startPort === endPort ? String(startPort) : `${startPort}-${endPort}`;
  const address = virtualAddress === null ? "" : ` --address ${virtualAddress}`;
  return `muster nlb rule create --ports ${ports} --protocol ${protocol}${address} --affinity ${affinity}`;
}

function Result({ step, rule }: { readonly step: Step; readonly rule: PortRule }) {
  if (step.kind === "done") return <p class="good">The rule is active on all reachable hosts.</p>;
  if (step.kind === "refused") return <Waiting of={step} />;
  if (step.kind === "asking") return null;
  const others = Object.entries(step.outcome.moves ?? {}).filter(([key]) => key !== ruleKey(rule));
  const moved = others.reduce((sum, [, parts]) => sum + parts, 0);
  return (
    <p>
      Traffic to these ports now goes to the default host. It would be spread across all hosts.{" "}
      {moved === 0 ? "Nothing else changes." : `${moved} parts of other rules would move to another host.`}
    </p>
  );
}
