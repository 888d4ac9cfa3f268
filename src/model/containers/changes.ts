import { needsRestart } from "../properties/changes.ts";
import type { PropertyBag, PropertyValue } from "../properties/definition.ts";
import { withProgramLimits } from "../properties/program-limits.ts";
import { writeValue } from "../properties/text.ts";
import { SECRET_MARK } from "../secrets.ts";
import { IMAGE } from "./images.ts";
import { containerProperties } from "./properties.ts";
import { isOnNode, readVolumes, volumeAround, VOLUMES } from "./volumes.ts";
import type { Volume } from "./volumes.ts";

/** Pure functions that compute the changes when a role is updated from its compose file. */

/** No key of a compose file stands for these, so an update leaves them as they are. */
const SET_BY_HAND = ["DisposablePaths", "HealthCheckUrl", "ServedByAddressOnly", "LimitNOFILE"];
const OF_THE_FILE = withProgramLimits(containerProperties).filter(({ name }) => !SET_BY_HAND.includes(name));

/** The private properties of a container that its compose file decides. */
export const COMPOSE_PROPERTIES: readonly string[] = OF_THE_FILE.map(({ name }) => name);

/** Whether a property of a container may hold a secret. */
export function mayBeSecret(property: string): boolean {
  return /^(Environment|ComposeVariables|Files|Entrypoint|.*Command|.*Url)$/.test(property);
}

export interface ContainerVolumes {
  readonly container: string;
  readonly volumes: readonly Volume[];
}

interface ContinuedVolumes {
  readonly volumes: ReadonlyMap<string, Volume[]>;
  readonly unused: readonly Volume[];
  readonly displaced: readonly (Volume & { readonly container: string })[];
}

/** Copies of read-only files hold no data: their next version replaces them. */
const holdsData = (volume: Volume): boolean => !isOnNode(volume) && !/^files-[0-9a-f]{16}$/.test(volume.source);

/**
 * A directory that an administrator has named may be DataDirectory itself, or contain another volume. An earlier rename
 * may still wait for the next start, and `formerly` has only one name.
 */
function canRename({ source, formerly }: Volume, to: string): boolean {
  return /^volume-[\w-]*[0-9a-f]{16}$/.test(source) && (formerly === undefined || formerly === to);
}

/**
 * The wanted volumes, so that each path keeps its data. A volume or a service with a new name continues with the
 * directory that was at the same path. A path that `role keep` or an image has added stays a volume.
 *
 * @param isUnnamed whether a present volume is one of those, and not named in a compose file
 * @returns `unused`: the directories that stay on the disk, although no container has them any longer.
 *   `displaced`: present volumes whose path gets another directory, while their own is mounted somewhere else
 */
export function continueVolumes(
  present: readonly ContainerVolumes[],
  wanted: readonly ContainerVolumes[],
  isUnnamed: (container: string, volume: Volume) => boolean,
): ContinuedVolumes {
  const flat = (all: readonly ContainerVolumes[]) =>
    all.flatMap(({ container, volumes }) => volumes.filter(holdsData).map((volume) => ({ ...volume, container })));
  const before = flat(present);
  const after = flat(wanted);
  const has = (all: readonly ContainerVolumes[], name: string): boolean =>
    all.some(({ container }) => container === name);
  const freed = before.filter(({ source }) => !after.some((one) => one.source === source));
  /** By the new source. */
  const former = new Map<string, Volume>(before.map((one) => [one.source, one]));
  const taken = new Set<string>();
  for (const isSameContainer of [true, false])
    for (const { source, target, container } of after.filter((one) => !former.has(one.source))) {
      const fits = freed.filter(
        (one) =>
          one.target === target &&
          !taken.has(one.source) &&
          (isSameContainer ? one.container === container : !has(wanted, one.container) && !has(present, container)),
      );
      if (fits.length !== 1 || former.has(source)) continue;
      former.set(source, fits[0]!);
      taken.add(fits[0]!.source);
    }
  // Containers change one by one. After an interruption, one with the former name would get a new, empty directory.
  const isShared = (from: string, to: string): boolean =>
    [before.filter(({ source }) => source === from), after.filter(({ source }) => source === to)].some(
      (users) => new Set(users.map(({ container }) => container)).size > 1,
    );
  const continued = (volume: Volume): Volume => {
    const then = holdsData(volume) ? former.get(volume.source) : undefined;
    if (then === undefined) return volume;
    const isRenamed =
      then.source !== volume.source && canRename(then, volume.source) && !isShared(then.source, volume.source);
    const names = isRenamed ? { formerly: then.source } : { source: then.source, formerly: then.formerly };
    // The volume keeps its kind: its initial content is already on the disk, whatever is beside the compose file now.
    return { ...volume, ...names, kind: then.kind };
  };
  const volumes = new Map<string, Volume[]>(
    wanted.map(({ container, volumes: own }) => {
      const stays = (one: (typeof freed)[number]): boolean =>
        one.container === container &&
        !taken.has(one.source) &&
        isUnnamed(container, one) &&
        !own.some(({ target }) => target === one.target);
      const kept = freed.filter(stays);
      // A volume that only the image declares must not hide the data of a kept volume that contains its path.
      const hides = (one: Volume): boolean =>
        isUnnamed(container, one) && !former.has(one.source) && volumeAround(kept, one.target) !== undefined;
      return [container, [...own.filter((one) => !hides(one)).map(continued), ...kept]];
    }),
  );
  const used = new Set([...volumes.values()].flat().map(({ source }) => source));
  const unused = freed.filter(({ source }) => !used.has(source) && !taken.has(source));
  const displaced = before.filter(({ container, target, source }) => {
    const now = volumes.get(container)?.find((one) => one.target === target);
    return used.has(source) && now !== undefined && ![now.source, now.formerly].includes(source);
  });
  return { volumes, unused: [...new Map(unused.map((one) => [one.source, one])).values()], displaced };
}

export interface ValueChanges {
  /** For `resource.set`. */
  readonly values: PropertyBag;
  /** For people, without secrets: "Image A → B", "Environment (TZ)". */
  readonly texts: readonly string[];
  readonly needsRestart: boolean;
}

/** @param present with its secrets decrypted @param wanted what it lacks gets its default */
export function valueChanges(present: PropertyBag, wanted: PropertyBag): ValueChanges {
  const changed = OF_THE_FILE.flatMap((property) => {
    const { name } = property;
    const value = wanted[name] ?? property.default;
    const from = itemsOf(name, present[name] ?? property.default);
    const to = itemsOf(name, value);
    const removed = from.filter((one) => !to.includes(one));
    const added = to.filter((one) => !from.includes(one));
    if (removed.length + added.length === 0) return [];
    const names = [...new Set([...removed, ...added].map((pair) => pair.split(/[=#]/)[0]))];
    const shown = (items: readonly string[]): string[] =>
      name === VOLUMES ? readVolumes(items).map(({ target }) => target) : [...items];
    const list = [...shown(removed).map((one) => `-${one}`), ...shown(added).map((one) => `+${one}`)].join(" ");
    const write = (one: PropertyValue): string =>
      (name === IMAGE ? shortImage(String(one)) : writeValue(one, property)) || "(none)";
    const plain = Array.isArray(value) ? list : `${write(present[name] ?? property.default)} → ${write(value)}`;
    const hidden = Array.isArray(value) ? `(${names.join(", ")})` : "(changed)";
    return [{ property, value, text: `${name} ${mayBeSecret(name) ? hidden : plain}` }];
  });
  return {
    values: Object.fromEntries(changed.map(({ property, value }) => [property.name, value])),
    texts: changed.map(({ text }) => text),
    needsRestart: changed.some(({ property }) => needsRestart(property)),
  };
}

/** Without the mark of a secret. */
function itemsOf(name: string, value: PropertyValue): string[] {
  const mark = new RegExp(name === "Environment" ? `(?<=^[^=]*=)${SECRET_MARK}` : `^${SECRET_MARK}`);
  return [value].flat().map((item) => String(item).replace(mark, ""));
}

/** The name, with as much of the digest as Podman shows. */
export function shortImage(pinned: string): string {
  return pinned.replace(/(sha256:[0-9a-f]{12})[0-9a-f]{52}$/, "$1");
}
