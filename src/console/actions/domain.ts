import { changed, MORE } from "./inputs.ts";
import type { ProcedureForms } from "./procedures.ts";

const ou = { label: "Organizational unit" };

/** Active Directory. A preview logs in to the domain, and too many wrong passwords lock an account: so on request. */
export const domainForms: ProcedureForms = {
  "cluster join-domain": {
    page: "domain",
    label: "Join domain",
    isFrequent: true,
    inputs: (inputs) =>
      changed(inputs, {
        domain: { label: "Domain", hint: "Its name in DNS." },
        user: { control: "text", options: undefined, preset: "Administrator" },
        password: { control: "password", written: "none" },
        name: { label: "Account name", group: MORE },
        ou: { ...ou, group: MORE },
      }),
  },
  "cluster change-domain-password": { page: "domain", label: "Change account password" },
  "cluster leave-domain": { page: "domain", label: "Leave domain", isDestructive: true },
  "role join-domain": { inputs: (inputs) => changed(inputs, { ou }) },
  "role leave-domain": { isDestructive: true },
};
