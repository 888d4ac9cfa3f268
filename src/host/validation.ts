import type { ValidationReport } from "../model/validation.ts";
import { hostAdapters } from "../platform/network/adapters.ts";
import { describedAdapters } from "../platform/network/outward-adapters.ts";
import { portsOf } from "../service/cluster-validation.ts";
import { clusterPaths, readCluster, readMembers } from "../service/directory/cluster-files.ts";
import { Examiner } from "../service/validation/examiner.ts";
import type { Contact } from "../service/validation/observe.ts";
import { Reports } from "../service/validation/reports.ts";
import { proposedLinks } from "../service/validation/rules/links.ts";
import { validate } from "../service/validation/validate.ts";
import { clusterIn, ownDirectory } from "./credentials.ts";
import { defaultPorts, linkAddresses, ownName } from "./settings.ts";

/** Validation of machines without the help of a Cluster Service. */

/** The examiner of this machine, with its addresses as a node or those that it would get by default. */
export function ownExaminer(): Examiner {
  const directory = ownDirectory();
  const node = clusterIn(directory)?.node ?? null;
  const addresses = (): readonly string[] =>
    (node === null ? [] : readMembers(directory, readCluster(directory)!).nodes).find(({ name }) => name === node)
      ?.addresses ?? linkAddresses(hostAdapters.adapters(), describedAdapters()).addresses;
  return new Examiner(() => ({ directory, linkAddresses: addresses(), watchdog: "" }), node !== null);
}

/** The reports of validations without a cluster that ran on this machine. */
export function ownReports(): Reports {
  return new Reports(clusterPaths.validation(ownDirectory()));
}

/** Validates this machine together with the others. */
export async function validateHosts(others: readonly Contact[], fix: boolean): Promise<ValidationReport> {
  const examiner = ownExaminer();
  try {
    return await validate(
      {
        contacts: [{ name: ownName(), answer: (step) => examiner.answer(step) }, ...others],
        reports: ownReports(),
        links: (hosts) => proposedLinks(hosts, portsOf(defaultPorts)),
        cluster: async () => null,
      },
      fix,
    );
  } finally {
    examiner.close();
  }
}
