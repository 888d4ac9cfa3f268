import { invalid } from "../../model/errors.ts";
import type { FileServerView, ShareSession } from "../../model/file-servers/settings.ts";
import { same } from "../../model/identifiers.ts";
import type { IscsiTargetOutcome } from "../../model/procedures/iscsi.ts";
import { writeList } from "../../model/properties/lists.ts";
import { ISCSI_TARGET_SERVER } from "../../model/storage/iscsi.ts";
import type { IscsiTargetView } from "../../model/storage/iscsi.ts";
import { SHARE_PROTOCOLS } from "../../model/storage/share-limits.ts";
import type { Action, Filled, Input, Option, Outcome, Request } from "./action.ts";
import { changed, input, MORE, namesIn, optionsOf, select } from "./inputs.ts";
import type { ProcedureForms } from "./procedures.ts";
import { encoded } from "./steps.ts";

/** Actions on the objects of file servers and iSCSI target servers, identified by role and name. */

const NO_SERVER = "There is none yet. Create a role of that type first.";

/** An existing object already belongs to a server. */
function roleChoice(options: readonly Option[], { subject, values }: Request): Partial<Input> {
  const control = subject !== "" && "role" in values ? "hidden" : "select";
  const hint = options.length === 0 ? NO_SERVER : undefined;
  return { control, options, preset: options[0]?.value, hint, isRequired: true };
}

async function serverOf({ api, values }: Request): Promise<FileServerView | undefined> {
  const all = await api.ask("share list");
  return all.find(({ role }) => same(role, values["role"] ?? role));
}

async function fileServers({ api }: Request): Promise<Option[]> {
  return optionsOf((await api.ask("share list")).map(({ role }) => role));
}

async function shareInputs(inputs: readonly Input[], request: Request): Promise<Input[]> {
  const server = await serverOf(request);
  const own = server?.shares.find(({ name }) => name === request.subject);
  const isNfs = (own?.protocol ?? request.values["protocol"]) === "nfs";
  const users = server?.users ?? [];
  const groups = new Set(users.flatMap((user) => user.groups.map((group) => `@${group}`)));
  const options = isNfs ? undefined : [...optionsOf(["everyone", ...groups]), ...namesIn(users)];
  const who = isNfs ? "Addresses or subnets of clients." : "Users, @groups, or everyone who can log in.";
  return changed(inputs, {
    role: roleChoice(await fileServers(request), request),
    protocol: { options: SHARE_PROTOCOLS.map((value) => ({ value, label: value.toUpperCase() })), current: "smb" },
    write: { options, hint: who, current: own && writeList(own.write) },
    read: { options, hint: who, current: own && writeList(own.read) },
    "root-access": isNfs ? { group: undefined, current: own?.rootAccess === true ? "yes" : undefined } : null,
    "privileged-port": isNfs ? { group: MORE, current: own?.privilegedPort === false ? undefined : "yes" } : null,
    comment: { current: own?.comment },
  });
}

/** As on the command line, only the hash of the password leaves this machine. */
async function passwordHash({ given: { password } }: Filled): Promise<object> {
  if (password === undefined) return {};
  const { md4 } = await import("js-md4");
  const units = Array.from({ length: password.length }, (_, at) => password.charCodeAt(at));
  return { passwordHash: md4(units.flatMap((unit) => [unit & 0xff, unit >> 8])) };
}

async function userInputs(inputs: readonly Input[], request: Request): Promise<Input[]> {
  const own = (await serverOf(request))?.users.find(({ name }) => name === request.subject);
  const label = request.subject === "" ? "Password" : "New password";
  return changed(inputs, {
    role: roleChoice(await fileServers(request), request),
    groups: { options: undefined, current: own && writeList(own.groups) },
    "password-hash": { name: "password", label, hint: undefined, control: "password", written: "none" },
  });
}

const SESSION_FILTER = ["client", "user", "share", "file"] as const;

export const closeSessions: Action = {
  name: "share close",
  label: "Close sessions",
  about: "Disconnect SMB clients. That closes all their files in the share; unsaved changes are lost",
  kind: "share",
  subjects: "none",
  isDestructive: true,
  isSlow: true,
  inputs: async (request) => [
    select("role", "", await fileServers(request), { label: "File server" }),
    ...SESSION_FILTER.map((name) => input(name, `Only sessions with this ${name}.`)),
  ],
  async perform({ api, given: { role = "", ...filter }, isDryRun }) {
    if (Object.keys(filter).length === 0) throw invalid("client", "give a client, a user, a share or a file");
    const path = `/file-servers/${encoded(role)}/sessions`;
    const sessions = await (isDryRun
      ? api.call<readonly ShareSession[]>("GET", path, { query: filter })
      : api.call<readonly ShareSession[]>("POST", `${path}/close`, { body: filter }));
    return {
      text: `Sessions ${isDryRun ? "that would be" : "that were"} closed: ${sessions.length}.`,
      lines: sessions.map((one) => `${one.user} at ${one.client} on ${one.share}, open files: ${one.files.length}`),
    };
  },
};

async function targetsOf({ api, values }: Request, roles: readonly Option[]): Promise<IscsiTargetView[]> {
  return (await api.ask("iscsi list")).filter(({ role }) => role === (values["role"] ?? roles[0]?.value));
}

async function iscsiInputs(inputs: readonly Input[], request: Request): Promise<Input[]> {
  const servers = (await request.api.ask("resource list")).filter(({ type }) => type === ISCSI_TARGET_SERVER);
  const roles = optionsOf(servers.map(({ group }) => group));
  const targets = await targetsOf(request, roles);
  const own = targets.find(({ name }) => name === request.subject);
  const isArgument = inputs.some(({ name, written }) => name === "target" && written === "argument");
  const secret = { control: "password", written: "none" } as const;
  return changed(inputs, {
    role: roleChoice(roles, request),
    target: isArgument ? {} : { label: "Target", hint: undefined, options: namesIn(targets), preset: targets[0]?.name },
    "remove-initiators": { options: optionsOf(own?.initiators ?? []) },
    chap: own === undefined ? { label: "Require CHAP", current: "yes" } : { label: "Generate a new CHAP secret" },
    "chap-user": { current: own?.chapUser ?? undefined },
    "chap-secret": secret,
    "mutual-user": { current: own?.mutualUser ?? undefined, group: MORE },
    "mutual-secret": { ...secret, group: MORE },
  });
}

/** The dialog stays open for a generated secret, which is shown only this once. */
function showSecret({ message = "", chapSecret, loginCommands = [] }: IscsiTargetOutcome): Outcome {
  if (chapSecret === undefined) return {};
  const text = message.split("\n").filter((line) => !loginCommands.includes(line.trim()));
  return { text: text.join(" "), toCopy: loginCommands.join("\n") || chapSecret };
}

/** Options for the forms of shares and users. Their previews are fast, because they only check a command. */
const share = { isSlow: false, inputs: shareInputs };
const user = { isSlow: false, inputs: userInputs, fields: passwordHash };
const iscsi = { isSlow: false, inputs: iscsiInputs };

export const serverForms: ProcedureForms = {
  "share add": share,
  "share set": share,
  "share rename": share,
  "share remove": share,
  "share user add": user,
  "share user set": user,
  "share user remove": user,
  "iscsi target add": { ...iscsi, show: showSecret },
  "iscsi target set": { ...iscsi, show: showSecret },
  "iscsi target remove": iscsi,
  "iscsi disk add": iscsi,
  "iscsi disk grow": iscsi,
  "iscsi disk remove": iscsi,
};
