import type { RoleDocument } from "../../model/cluster-document.ts";
import { CONTAINER } from "../../model/containers/types.ts";
import { directoriesOf, isCopied, volumesIn } from "../../model/containers/volumes.ts";
import { DATA_DIRECTORY } from "../../model/properties/references.ts";

/** The files that containers have got from beside their compose file since the backup. None starts without them. */
export function newerCopies(present: RoleDocument["resources"], saved: RoleDocument["resources"]): string[] {
  const containersOf = (all: RoleDocument["resources"] = {}) =>
    Object.values(all).flatMap(({ type, properties = {} }) => (type === CONTAINER ? [properties] : []));
  const restored = containersOf(saved).flatMap((values) => volumesIn(values).flatMap(directoriesOf));
  return containersOf(present).flatMap((values) =>
    volumesIn(values)
      .filter((one) => isCopied(one) && !directoriesOf(one).some((name) => restored.includes(name)))
      .flatMap(directoriesOf)
      .map((name) => `${values[DATA_DIRECTORY]}/${name}`),
  );
}
