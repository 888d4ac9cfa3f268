import { namedCommands } from "../../model/commands/syntax.ts";
import { PROCEDURE_NAMES } from "../../model/procedures/index.ts";
import { nodeText } from "../../model/updates/texts.ts";
import { fullText } from "../parts/moments.ts";
import { accessAdaptations, accessForms } from "./access.ts";
import type { Action, Api, Outcome, Input, Request } from "./action.ts";
import { backupForms } from "./backups.ts";
import { balancingActions } from "./balancing.ts";
import { withChoices } from "./choices.ts";
import { clusterActions, tokenForms } from "./cluster.ts";
import { declaredAction } from "./declared.ts";
import type { Adaptation } from "./declared.ts";
import { domainForms } from "./domain.ts";
import { imageForms } from "./images.ts";
import { changed } from "./inputs.ts";
import { roleForms } from "./new-role.ts";
import { procedureAction } from "./procedures.ts";
import type { ProcedureForms } from "./procedures.ts";
import { replicaForms } from "./replicas.ts";
import { closeSessions, serverForms } from "./servers.ts";
import { standbyForms } from "./standby.ts";
import { diskForms, poolForms, volumeForms } from "./storage.ts";
import { exportVmAction, vmForms } from "./vms.ts";

/** Actions that are written by hand, as their commands are. Each replaces a generated action of the same name. */
const composed: readonly Action[] = [closeSessions, exportVmAction, ...clusterActions, ...balancingActions];

/** These options of roles mean something for virtual machines only. */
const OF_VMS = ["migration", "mode"];

async function withoutForeignOptions(inputs: readonly Input[], { api, subjects }: Request): Promise<readonly Input[]> {
  if (!inputs.some(({ name }) => OF_VMS.includes(name))) return inputs;
  const hasVm = (await api.ask("vm list")).some(({ name }) => subjects.includes(name));
  return hasVm ? inputs : inputs.filter(({ name }) => !OF_VMS.includes(name));
}

/** The dry run of an update is a scan. It takes minutes and holds back a run, so opening a form does not begin one. */
async function lastScan(api: Api): Promise<Outcome> {
  const last = (await api.ask("update list")).at(-1);
  if (last?.isPreview !== true)
    return {
      text: "Each node with updates is drained, updated and resumed in turn. Only a scan shows which have some.",
    };
  const scan = await api.ask("update report", String(last.id));
  return {
    text: `According to scan ${scan.id} of ${fullText(scan.beganAtWallMs)}: ${scan.result}`,
    lines: scan.nodes.flatMap((node) => nodeText(scan, node).split("\n")),
  };
}

const ADAPTATIONS: Readonly<Record<string, Adaptation>> = {
  ...accessAdaptations,
  "role move": { inputs: withoutForeignOptions },
  "role stop": { inputs: withoutForeignOptions },
  "node declare-off": {
    warnings: [
      "Check first that the machine is powered off. If it still runs, the file systems of its disks may be destroyed.",
    ],
  },
  "disk format": { warnings: ["Formatting destroys whatever is on the disk."] },
  "update scan": { isFrequent: true },
  "update run": { isFrequent: true, preview: lastScan },
  "update stop": { isFrequent: true },
  "operation cancel": { isFrequent: true },
  "cluster release": { isFrequent: true },
  "cluster start": { isFrequent: true },
  "second-factor reset": {
    isFrequent: true,
    warnings: ["The password alone will log in. Make sure that the request has come from the user."],
  },
  "disk resume": { isFrequent: true },
};

const declared = [...namedCommands.values()]
  .filter(({ named }) => named.isHidden !== true)
  .map((found) => declaredAction(found, ADAPTATIONS[found.named.name]));

/** Only procedures whose forms offer choices, or need other labels, are listed here. */
const FORMS: ProcedureForms = {
  ...roleForms,
  ...replicaForms,
  ...vmForms,
  ...imageForms,
  ...diskForms,
  ...poolForms,
  ...backupForms,
  ...standbyForms,
  ...serverForms,
  ...volumeForms,
  ...domainForms,
  ...tokenForms,
  "cluster set-address": {
    page: "cluster",
    argument: "address",
    label: "Set address",
    inputs: (inputs) => changed(inputs, { address: { label: "IP address" } }),
  },
  "node test-watchdog": { label: "Test watchdog", isDestructive: true, isSlow: true },
  ...accessForms,
};

const ofProcedures = PROCEDURE_NAMES.map((name) => procedureAction(name, FORMS[name]));

function offeringChoices(action: Action): Action {
  if (action.inputs === undefined) return action;
  return { ...action, inputs: async (request) => withChoices(action.name, await action.inputs!(request), request) };
}

/** Every action, by its name on the command line. */
export const actions: ReadonlyMap<string, Action> = new Map(
  [...declared, ...ofProcedures, ...composed].map((one) => [one.name, offeringChoices(one)]),
);
