import type { Command } from "../../../model/commands/index.ts";
import { mayBeSecret } from "../../../model/containers/changes.ts";
import type { ResourceRecord } from "../../../model/objects.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { PropertyBag, PropertyValue } from "../../../model/properties/definition.ts";
import { isSealed, SECRET_MARK } from "../../../model/secrets.ts";
import type { Work } from "../work.ts";

/** The values for a new resource, with a mark on those that are secret in this one. Their names may not show it. */
export function keepingSecrets({ state }: Work, { id }: ResourceRecord, values: PropertyBag): PropertyBag {
  const stored = state.tables.resources.get(id)!.privateProperties;
  const variables = ((stored["Environment"] ?? []) as readonly string[]).map((pair) => pair.split(/=(.*)/s));
  const hasSecretLine = isSealed(String(stored["CommandLine"]));
  const isPlain = (name: string): boolean =>
    variables.some((pair) => pair[0] === name)
      ? variables.some((pair) => pair[0] === name && !isSealed(pair[1]!))
      : !hasSecretLine;
  const marked = (name: string, value: PropertyValue): PropertyValue => {
    if (name === "Environment")
      return (value as readonly string[]).map((pair) =>
        isPlain(pair.split("=")[0]!) || pair.endsWith("=") ? pair : pair.replace("=", `=${SECRET_MARK}`),
      );
    const isSecret = /^(Command|Entrypoint)$/.test(name) ? hasSecretLine : isSealed(String(stored[name]));
    return isSecret && value !== "" ? SECRET_MARK + String(value) : value;
  };
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, marked(name, value)]));
}

/** The answer of a dry run. Its commands are only for a what-if, whose result does not depend on these values. */
export function withoutSecretValues(outcome: ProcedureOutcome): ProcedureOutcome {
  const commands = (outcome.commands as readonly Command[]).map((command) => {
    if (!("privateProperties" in command)) return command;
    const values = Object.entries(command.privateProperties ?? {}).filter(([name]) => !mayBeSecret(name));
    return { ...command, privateProperties: Object.fromEntries(values) };
  });
  return { ...outcome, commands };
}
