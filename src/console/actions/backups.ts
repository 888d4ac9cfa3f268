import { KEEP_RULES } from "../../model/backups/records.ts";
import type { BackupPasswordOutcome } from "../../model/procedures/backups.ts";
import { writeList } from "../../model/properties/lists.ts";
import type { Input, Outcome, Request } from "./action.ts";
import { changed, MORE, namesIn } from "./inputs.ts";
import type { ProcedureForm, ProcedureForms } from "./procedures.ts";
import { restoreInputs } from "./restore.ts";

/** The forms for the backups of roles, and for their targets and jobs. */

async function targetInputs(inputs: readonly Input[], { api, subject }: Request): Promise<Input[]> {
  const own = (await api.ask("backup status")).targets.find(({ name }) => name === subject);
  const hint =
    subject === "" ? "Leave it empty to generate one for a new repository." : "The repository must have it already.";
  return changed(inputs, {
    password: { control: "password", written: "none", hint },
    "environment-file": { label: "Environment", group: MORE },
    "append-only": { group: MORE, current: own && (own.appendOnly === true ? "yes" : "") },
    bandwidth: { group: MORE, current: own?.bandwidth.toString() },
    "verify-days": { group: MORE, current: own?.verifyDays.toString() },
  });
}

const ONLY_THESE = "It backs up all roles now. To limit it, name some.";

async function jobInputs(inputs: readonly Input[], { api, subject }: Request): Promise<Input[]> {
  const { jobs } = await api.ask("backup status");
  const own = jobs.find(({ name }) => name === subject);
  const keep = KEEP_RULES.map((rule) => [
    `keep-${rule.slice(4).toLowerCase()}`,
    { current: own && String(own[rule] ?? 0) },
  ]);
  return changed(inputs, {
    // "All roles" cannot be turned off in a job that has it. Naming roles replaces it.
    all: own?.roles === null ? null : { label: "All roles", group: undefined },
    roles: { current: own?.roles ? writeList(own.roles) : undefined, ...(own?.roles === null && { hint: ONLY_THESE }) },
    at: { label: "Times", current: own && writeList(own.at) },
    ...Object.fromEntries(keep),
    "test-days": { label: "Days between tests", current: own && String(own.testDays ?? 0) },
    before: { label: "Command before", group: MORE, current: own?.before },
    after: { label: "Command after", group: MORE, current: own?.after },
    "always-full": { group: MORE, current: own && (own.alwaysFull === true ? "yes" : "") },
  });
}

async function testInputs(inputs: readonly Input[], { api }: Request): Promise<Input[]> {
  const { restores } = await api.ask("backup status");
  return changed(inputs, {
    role: { label: "Role", control: "select", options: namesIn(restores.map(({ role }) => ({ name: role }))) },
    target: { group: MORE },
  });
}

/** A request for all jobs or targets, unless one is chosen. */
function forAll(label: string, field: "job" | "target", choice: string): ProcedureForm {
  return {
    label,
    page: "backup",
    argument: field,
    isSlow: false,
    async inputs(inputs, { api }) {
      const options = namesIn((await api.ask("backup status"))[`${field}s`]);
      return changed(inputs, {
        [field]: { label: choice, hint: `Default: all ${field}s.`, control: "select", options },
      });
    },
  };
}

function ofFormerData(label: string): ProcedureForm {
  const inputs = (all: readonly Input[]): Input[] => changed(all, { role: { label: "Role" } });
  return { label, page: "backup", argument: "role", isDestructive: true, inputs };
}

const showPassword = ({ password }: BackupPasswordOutcome): Outcome => (password === "" ? {} : { toCopy: password });

export const backupForms: ProcedureForms = {
  "backup undo": ofFormerData("Undo restore"),
  "backup discard": ofFormerData("Discard former data"),
  "backup target add": { inputs: targetInputs, show: showPassword },
  "backup target set": { inputs: targetInputs },
  "backup target password": { label: "Show password", isSlow: false, show: showPassword },
  "backup target adopt": { label: "Adopt backups", isSlow: true, isDestructive: true },
  "backup target repair": { label: "Repair", isSlow: true, isDestructive: true },
  "backup job add": { isSlow: false, inputs: jobInputs },
  "backup job set": { isSlow: false, inputs: jobInputs },
  "backup run": { ...forAll("Back up now", "job", "Job"), isFrequent: true },
  "backup verify": forAll("Verify", "target", "Target"),
  "backup test": { label: "Test a backup", page: "backup", argument: "role", inputs: testInputs },
  "backup cancel": { ...forAll("Cancel backups", "job", "Job"), isDestructive: true },
  "backup delete": { label: "Delete backup", isSlow: true },
  "backup restore": {
    page: "backup",
    argument: "role",
    isFrequent: true,
    isDestructive: true,
    inputs: restoreInputs,
    fields: () => ({ timeZone: Intl.DateTimeFormat().resolvedOptions().timeZone }),
  },
};
