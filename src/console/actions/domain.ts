import type { Action, Filled, Outcome } from "./action.ts";
import { flag, input, MORE } from "./inputs.ts";
import { encoded, slowly } from "./steps.ts";

/** Active Directory. A preview logs in to the domain, and too many wrong passwords lock an account: so on request. */

async function post(request: Filled, path: string, body?: object): Promise<Outcome> {
  const query = { force: request.given["force"] && "true" };
  type Answer = { readonly object: string; readonly warnings: readonly string[] };
  const { object, warnings } = await request.api.call<Answer>("POST", path, slowly(request, { query, body }));
  return { text: object === "" ? "The domain is not contacted." : `Computer object: ${object}`, warnings };
}

const ou = input("ou", "Where a new computer object goes, as OU=Servers,DC=example,DC=org.", {
  label: "Organizational unit",
});
const force = flag("force", "Do not contact the domain: the account and the DNS record stay as they are.");
const ofCluster = { kind: "domain", subjects: "none", isSlow: true } as const;
const ofRole = { kind: "role", subjects: "one", isSlow: true } as const;

export const domainActions: readonly Action[] = [
  {
    ...ofCluster,
    name: "cluster join-domain",
    label: "Join domain",
    about: "Give the cluster a computer account in Active Directory, or repair that account",
    isFrequent: true,
    inputs: () => [
      input("domain", "Its name in DNS.", { written: "argument", isRequired: true }),
      input("user", "Someone who may create or use the account.", { preset: "Administrator", isRequired: true }),
      input("password", "It is not stored.", { control: "password", written: "none", isRequired: true }),
      input("name", "Default: the name of the cluster.", { label: "Account name", group: MORE }),
      { ...ou, group: MORE },
    ],
    perform: (request) => post(request, "/domain/join", request.given),
  },
  {
    ...ofCluster,
    name: "cluster change-domain-password",
    label: "Change account password",
    about: "Change the password of the cluster's computer account now. This happens every 30 days anyway",
    perform: (request) => post(request, "/domain/change-password"),
  },
  {
    ...ofCluster,
    name: "cluster leave-domain",
    label: "Leave domain",
    about: "Remove the cluster's name from DNS, and forget its computer account",
    isDestructive: true,
    inputs: () => [force],
    perform: (request) => post(request, "/domain/leave"),
  },
  {
    ...ofRole,
    name: "role join-domain",
    label: "Join domain",
    about: "Give the file server a computer account in the cluster's domain, or repair it. This restarts the server",
    inputs: () => [ou],
    perform: (request) => post(request, `/groups/${encoded(request.subject)}/join-domain`, request.given),
  },
  {
    ...ofRole,
    name: "role leave-domain",
    label: "Leave domain",
    about: "Disable the computer account of the file server, and remove its name from DNS. This restarts the server",
    isDestructive: true,
    inputs: () => [force],
    perform: (request) => post(request, `/groups/${encoded(request.subject)}/leave-domain`),
  },
];
