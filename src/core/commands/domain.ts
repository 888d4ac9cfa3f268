import { checkComputerName, checkDomainName, checkWorkgroup, versionOf } from "../../model/domain.ts";
import type { DomainRecord } from "../../model/domain.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { isSealed } from "../../model/secrets.ts";
import { requireBag, requireText } from "../state/resolve.ts";
import { ONLY } from "../state/state.ts";
import { logChanged } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";

export const domainHandlers = { "domain.record": recordDomain } satisfies Partial<Handlers>;

/** Only on top of the version that the sender read: two changes of the password must not overwrite each other. */
function recordDomain({ state }: Configuring, command: CommandOf<"domain.record">): Reaction {
  const { domain: before, ...cluster } = state.tables.cluster.get(ONLY)!;
  const after = command.record === null ? undefined : checked(command.record);
  if (command.replaces !== versionOf(before)) throw new MusterError("MUSTER_DOMAIN_CHANGED");
  state.tables.cluster.put(ONLY, after === undefined ? cluster : { ...cluster, domain: after });
  return (context) => {
    if (before === undefined && after !== undefined)
      logChanged(context, null, `The cluster joined the domain ${after.domain} as ${after.account}.`);
    else if (before !== undefined && after === undefined)
      logChanged(context, null, `The cluster left the domain ${before.domain}.`);
    else if (before?.password !== after?.password)
      logChanged(context, null, "The password of the cluster's domain account was changed.");
    return null;
  };
}

function checked(record: DomainRecord): DomainRecord {
  requireBag(record, "record");
  const { password, nextPassword, changedAtWallMs } = record;
  if (![password, nextPassword ?? password].every((one) => typeof one === "string" && isSealed(one)))
    throw invalid("record", "encrypted passwords are required");
  if (!Number.isSafeInteger(changedAtWallMs)) throw invalid("record", "a wall time in milliseconds is required");
  return {
    domain: checkDomainName("record", requireText(record.domain, "record")),
    workgroup: checkWorkgroup("record", requireText(record.workgroup, "record")),
    account: checkComputerName("record", requireText(record.account, "record")),
    password,
    ...(nextPassword === undefined ? {} : { nextPassword }),
    changedAtWallMs,
  };
}
