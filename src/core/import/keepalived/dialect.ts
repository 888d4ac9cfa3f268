import { HIDDEN } from "../../../model/secret-forms.ts";
import { printable } from "../../../model/text/untrusted.ts";
import { isSecret } from "../draft.ts";
import { nameSet, reasonTable } from "../ledger.ts";
import type { Dialect, SourceElement } from "../ledger.ts";
import { argumentsOf } from "./syntax.ts";

/** What in keepalived.conf needs no translation, and how the rest is named. docs/reference/import.md has the list. */

/** The protocol VRRP, its announcements, and keepalived's own process. */
export const MEANINGLESS = nameSet(`virtual_router_id authentication unicast_peer unicast_src_ip mcast_src_ip version
  vrrp_version vrrp_mcast_group4 vrrp_mcast_group6 vrrp_skip_check_adv_addr vrrp_strict router_id lvs_id
  enable_script_security max_auto_priority accept debug`);
const ANNOUNCEMENT = /^(vrrp_)?(garp|gna)_\w+$/;

const CONTAINERS = nameSet(`global_defs virtual_ipaddress virtual_ipaddress_excluded track_script track_process
  track_interface group`);

const REASONS = reasonTable(
  "virtual_server virtual_server_group | Muster balances load on the real servers themselves: muster nlb --help",
  "notify notify_master notify_backup notify_fault notify_stop | Muster calls no script at a change of state. " +
    "Add what it starts to the role, or report the change with: muster alert add PROGRAM",
  "notification_email notification_email_from smtp_server smtp_connect_timeout smtp_alert | " +
    "Set SmtpServer and SmtpFrom of the cluster, and run: muster alert add ADDRESS",
  "virtual_routes virtual_rules | An address has no routes but those of its Gateway and SourceFor.",
  "static_ipaddress static_routes static_rules | Put it in the node's own network configuration.",
  "use_vmac vmac_xmit_base use_ipvlan | The address has the MAC address of its node, and is announced when it moves.",
  "track_file vrrp_track_file | Muster reads no priority from a file. Use a script that tests it.",
  "vrrp_script vrrp_track_process | No translated instance tracks it.",
  "include includer includem includew includeb includea | No file on this host matches it.",
  "dont_track_primary | A role always leaves a node where the adapter of its address has failed.",
);

export const PREPROCESSED = "Parameters and conditions are not expanded. Write it out for one host, and import again.";

/** Only the first argument is shown, because later ones are often the arguments of a script. */
function describe(element: SourceElement, _parent: SourceElement, only?: readonly string[]): string {
  // A line that is no directive may come from an included file that is none of keepalived's.
  const name = /^[\da-f:./]{1,64}$|^(?:[@~$]\^?)?[\w./{}%-]{1,64}/i.exec(element.name)?.[0] ?? "a line";
  const args = only?.map((key) => element.attributes.get(key)!) ?? argumentsOf(element);
  const [first = ""] = (args[0] ?? "").split(/\s/);
  const shown = isSecret(name, first) || /pas|pwd|secret/i.test(name) ? HIDDEN : printable(first, 80);
  const text = args.length === 0 ? [] : [shown, ...(args.length > 1 || first !== args[0] ? ["…"] : [])];
  return only === undefined ? [name, ...text].join(" ") : `${text.join(" ")} of ${name}`;
}

export const KEEPALIVED: Dialect = {
  isContainer: ({ name }) => name === "" || CONTAINERS.has(name),
  isMeaningless: ({ name }, parent) =>
    ["global_defs", "vrrp_instance"].includes(parent.name) && (MEANINGLESS.has(name) || ANNOUNCEMENT.test(name)),
  isMeaninglessAttribute: () => false,
  describe,
  reasonFor: ({ name }) =>
    REASONS.get(name) ?? (/^[@~$]/.test(name) ? PREPROCESSED : "Muster has no equivalent, or it is not valid here."),
};
