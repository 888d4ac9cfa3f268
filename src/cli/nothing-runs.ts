import { clusterIn, ownDirectory } from "../host/credentials.ts";
import { recordedLabs } from "../lab/record.ts";
import { MusterError } from "../model/errors.ts";
import { muster, quoteWord } from "../model/text/quote.ts";

/**
 * No cluster answers here: what that means, and what helps, depends on what this machine is.
 *
 * @param directory of the cluster that was asked for; absent = any on this machine
 * @param labs of this machine
 */
export function nothingRuns(directory?: string, labs = recordedLabs()): MusterError {
  const place = directory ?? ownDirectory();
  const known = clusterIn(place);
  const there = directory === undefined ? "" : ` --directory ${quoteWord(directory)}`;
  if (known !== null && known.node !== null)
    return notReachable(
      `the service of ${known.node}, a node of cluster '${known.name}', is stopped`,
      `Start it: ${muster`node start`}${there}`,
    );
  if (known !== null) return notReachable("its cluster is stopped", `Start it again: ${muster`try`}${there}`);
  if (directory !== undefined)
    return notReachable(`there is no cluster in ${directory}`, "Choose another one with --directory.");
  const [lab] = labs;
  if (lab !== undefined)
    return notReachable(
      `it is not in a cluster, but has the lab '${lab}'`,
      `Go into it: ${muster`lab shell n1 --name ${lab}`}`,
    );
  return notReachable(
    "it is not in a cluster",
    "Create one: muster cluster create NAME. Or join one: muster node join TOKEN. To try Muster out: muster try. " +
      "For another machine, add --connect URL.",
  );
}

function notReachable(problem: string, next: string): MusterError {
  return new MusterError("MUSTER_NOT_REACHABLE", { address: "this machine", problem, next });
}
