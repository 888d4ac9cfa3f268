import { invalid } from "../../../model/errors.ts";
import type { Translation } from "../file.ts";
import { childrenNamed } from "../ledger.ts";
import type { SourceElement } from "../ledger.ts";
import { CIB } from "./dialect.ts";
import { relationOf } from "./links.ts";
import { translateLocations } from "./locations.ts";
import { translateRelations } from "./relations.ts";
import { translateResources } from "./resources.ts";
import { formRoles } from "./roles.ts";
import { Site } from "./site.ts";

/**
 * Translates Pacemaker's configuration.
 *
 * @param root the element `cib`, or its `configuration`
 * @throws MusterError MUSTER_INVALID_ARGUMENT if it is neither
 */
export function translateCib(root: SourceElement): Translation {
  const [configuration] = root.name === "cib" ? childrenNamed(root, "configuration") : [root];
  if (configuration?.name !== "configuration")
    throw invalid(`line ${root.line}`, "it is not a CIB with a <configuration>. Save one with: cibadmin --query");
  const site = new Site(configuration);
  translateResources(site);
  const relations = childrenNamed(site.section("constraints"), "rsc_colocation", "rsc_order").flatMap((element) => {
    const relation = relationOf(element);
    return typeof relation === "string" ? (site.ledger.decline(element, relation) ?? []) : [relation];
  });
  formRoles(site, relations);
  translateRelations(site, relations);
  translateLocations(site);
  return { draft: site.draft, remarks: site.ledger.remarks(root, CIB) };
}
