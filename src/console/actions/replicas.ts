import type { Outcome } from "./action.ts";
import { changed, nodeNames } from "./inputs.ts";
import type { ProcedureForm, ProcedureForms } from "./procedures.ts";

/** The forms of replicated roles. They are opened on the page of the role. */

const inputs: ProcedureForm["inputs"] = async (all, { api }) => {
  const options = await nodeNames(api);
  return all.map((one) =>
    one.name === "node"
      ? { ...one, control: "select", options }
      : one.name === "role"
        ? { ...one, label: "Role" }
        : one,
  );
};

const secret = (text: string, toCopy?: string): Outcome => (toCopy === undefined ? {} : { text, toCopy });

export const replicaForms: ProcedureForms = {
  "replica add": { inputs },
  "replica set": { inputs, label: "Change", isSlow: false },
  // The role stays, and so does its page.
  "replica remove": { inputs, show: () => ({ isGone: false }) },
  "replica rebuild": { inputs, isDestructive: true, isSlow: false },
  "replica promote": { inputs, isDestructive: true, isSlow: false },
  "postgresql set": { label: "Change a setting" },
  "postgresql allow": { label: "Add a rule" },
  "postgresql disallow": { label: "Remove a rule" },
  "postgresql rotate-key": { label: "Replace the key" },
  "postgresql set-certificate": { label: "Set the certificate" },
  "postgresql create-database": {
    label: "Create a database",
    show: ({ url }) => secret("Muster does not store this password. Clients connect to:", url),
  },
  "postgresql reset-password": {
    label: "Reset a password",
    isDestructive: true,
    inputs: (all) => changed(all, { user: { label: "User" } }),
    show: ({ password }) => secret("Muster does not store the new password:", password),
  },
  "postgresql detach": { label: "Detach", isDestructive: true, show: () => ({ isGone: true }) },
  "postgresql upgrade": { label: "Upgrade", inputs: (all) => changed(all, { to: { label: "Version" } }) },
};
