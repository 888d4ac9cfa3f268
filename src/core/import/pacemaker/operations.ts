import { commonProperties } from "../../../model/properties.ts";
import { AGENT_LIMIT_MIN_MS, AgentProperty } from "../../../model/roles/agents.ts";
import { setChecked, setDuration } from "../draft.ts";
import type { Part } from "../draft.ts";
import type { SourceElement } from "../ledger.ts";
import { booleanOf, durationOf, INFINITY, scoreOf, Settings } from "./settings.ts";
import type { Primitive, Site } from "./site.ts";

/** The intervals, timeouts and failure policy of a primitive. */

const USUAL_PENDING_MS = Number(commonProperties.resource.find(({ name }) => name === "PendingTimeout")!.default);

function isEnabled({ attributes }: SourceElement): boolean {
  return booleanOf(attributes.get("enabled") ?? "true") === true;
}

/** The operation that applies in every state. A monitor without an interval is only the probe. */
export function operationOf({ operations }: Primitive, name: string): SourceElement | undefined {
  return operations.find((operation) => {
    const { attributes } = operation;
    const isRecurring = durationOf(attributes.get("interval") ?? "0") !== 0;
    const isForAll = (attributes.get("role") ?? "Started") === "Started";
    return attributes.get("name") === name && isRecurring === (name === "monitor") && isForAll && isEnabled(operation);
  });
}

function consume({ ledger }: Site, operation: SourceElement): void {
  const { attributes } = operation;
  ledger.consume(operation, "name", "interval", "timeout", "role", "enabled");
  if (attributes.get("on-fail") === "restart") ledger.consume(operation, "on-fail");
  if (durationOf(attributes.get("start-delay")) === 0) ledger.consume(operation, "start-delay");
}

/** For what Muster operates by itself, with its own timing: addresses, disks and fence agents. */
export function dismissTimes(site: Site, { operations }: Primitive): void {
  for (const operation of operations.filter(isEnabled)) consume(site, operation);
}

/** For a unit or an agent. */
export function translateTimes(site: Site, primitive: Primitive, part: Part): void {
  const defaults = new Settings(site.ledger, "meta_attributes", [site.section("op_defaults")]);
  /** @param translate returns why it has not translated the timeout */
  const withTimeout = (name: string, translate: (ms: number | null) => string | undefined): void => {
    const operation = operationOf(primitive, name);
    if (operation !== undefined) consume(site, operation);
    const own = operation?.attributes.get("timeout");
    if (own === undefined) return defaults.translate("timeout", (value) => translate(durationOf(value)));
    const reason = translate(durationOf(own));
    if (reason !== undefined) site.ledger.decline(operation!, reason);
  };
  const setOfAgent = (name: string, ms: number | null): string | undefined =>
    part.kind === "agent" ? setDuration(part, name, ms && Math.max(ms, AGENT_LIMIT_MIN_MS)) : undefined;
  // PendingTimeout limits both the start and the stop, so the longer of the two counts.
  let pendingMs = USUAL_PENDING_MS;
  withTimeout("start", (ms) => {
    pendingMs = ms ?? pendingMs;
    return setDuration(part, "PendingTimeout", ms);
  });
  withTimeout("stop", (ms) => {
    const reason = setOfAgent(AgentProperty.StopTimeout, ms);
    return reason ?? (ms === null || ms > pendingMs ? setDuration(part, "PendingTimeout", ms) : undefined);
  });
  // systemd reports the state of a unit, so that check has no limit of its own.
  withTimeout("monitor", (ms) => setOfAgent(AgentProperty.CheckTimeout, ms));
  const monitor = operationOf(primitive, "monitor");
  const reason = monitor && setDuration(part, "IsAlivePollInterval", durationOf(monitor.attributes.get("interval")));
  if (reason !== undefined) site.ledger.decline(monitor!, reason);
}

export function translateFailurePolicy({ meta }: Primitive, part: Part): void {
  meta.translate("migration-threshold", (value) => {
    const failures = scoreOf(value);
    if (failures === null || failures < 0) return "It is not a number of failures.";
    // Pacemaker counts the failure that moves the resource, and Muster the restarts before that. 0 = no limit.
    return setChecked(part, "RestartThreshold", failures === 0 || failures === INFINITY ? INFINITY : failures - 1);
  });
  meta.translate("failure-timeout", (value) =>
    durationOf(value) === 0
      ? "Muster counts failures only within RestartPeriod."
      : setDuration(part, "RestartPeriod", durationOf(value)),
  );
}
