import type { RestoreObstacle } from "../../model/cluster-backup.ts";
import type { ClusterDocument, ResourceDocument, RoleDocument } from "../../model/cluster-document.ts";
import { isFormerContainer } from "../../model/containers/former.ts";
import { PORTS } from "../../model/containers/ports.ts";
import { CONTAINER, CONTAINER_NETWORK } from "../../model/containers/types.ts";
import { invalid } from "../../model/errors.ts";
import { resourceProperties } from "../../model/properties.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { PORT } from "../../model/properties/references.ts";
import { hasClientAddress } from "../../model/resource-types.ts";
import { convertContainer, networkNameOf, onNodeNetwork } from "../../model/roles/container-conversion.ts";
import { HIDDEN, isSealed, SECRET_MARK } from "../../model/secrets.ts";
import { parseDependency } from "../state/dependency.ts";
import { foldName } from "../state/order.ts";
import { placesOf } from "./additions.ts";

/**
 * No container of release 0.5.0 is created, but old backups and exports have them. So a document is converted before
 * it is compared. Unlike `role convert`, that cannot ask the image for its ports.
 */

/** The cluster's key, for a command line that is encrypted. */
export interface Sealing {
  read(text: string): string;
  seal(text: string): string;
}

export interface ConversionOptions {
  /** The data of a backup must come back, so what cannot be converted is left out, and the role stays offline. */
  readonly isBackup: boolean;
  readonly sealing?: Sealing | undefined;
}

export interface WithContainers {
  readonly document: ClusterDocument;
  readonly warnings: readonly string[];
  readonly obstacles: readonly RestoreObstacle[];
}

/** What was decided when the container that exists was converted, or since. */
const CONFINEMENT = ["ContainerName", "NodeNetwork", "NodeUsers", PORT, PORTS];

function isFormer({ type, properties = {} }: ResourceDocument): boolean {
  return isFormerContainer({ type, privateProperties: properties });
}

function pick(bag: PropertyBag, isWanted: (name: string) => boolean): PropertyBag {
  return Object.fromEntries(Object.entries(bag).filter(([name]) => isWanted(name)));
}

function needing({ needs = "" }: ResourceDocument, network: string): string {
  if (needs.trim() === "") return `[${network}]`;
  return parseDependency(needs)
    .flat()
    .some((one) => foldName(one) === foldName(network))
    ? needs
    : `${needs} and [${network}]`;
}

/** @returns null if its command line is a secret that cannot be read */
function convert(name: string, former: PropertyBag, isAlone: boolean, sealing: Sealing | undefined) {
  const given = String(former["CommandLine"] ?? "");
  const line = given.startsWith(SECRET_MARK) ? given.slice(SECRET_MARK.length) : (sealing?.read(given) ?? given);
  if (line === HIDDEN || isSealed(line)) return null;
  const { values, hadNodeNetwork, ...rest } = convertContainer({ ...former, CommandLine: line }, { ports: [] }, []);
  const isOnNode = hadNodeNetwork || !isAlone;
  const common = pick(former, (key) => resourceProperties.some((one) => foldName(one.name) === foldName(key)));
  const secrets = line === given ? {} : secretsOfLine(former, values, sealing);
  const properties = { ...common, ...values, ...secrets, ...(isOnNode && onNodeNetwork(isAlone ? undefined : name)) };
  return { ...rest, properties, isOnNode };
}

/** The values that come from a secret command line stay secret. */
function secretsOfLine(former: PropertyBag, values: PropertyBag, sealing: Sealing | undefined): PropertyBag {
  const protect = (text: string): string => (text === "" ? "" : (sealing?.seal(text) ?? SECRET_MARK + text));
  const own = (former["Environment"] ?? []) as readonly string[];
  return {
    Command: protect(String(values["Command"])),
    Entrypoint: protect(String(values["Entrypoint"] ?? "")),
    Environment: (values["Environment"] as readonly string[]).map((pair) =>
      own.includes(pair) ? pair : pair.replace(/(?<==).*/s, protect),
    ),
  };
}

class Converter {
  readonly warnings: string[] = [];
  readonly obstacles: RestoreObstacle[] = [];
  readonly #is: ClusterDocument;
  readonly #present: ReturnType<typeof placesOf>;
  readonly #taken: Set<string>;
  readonly #options: ConversionOptions;
  /** The roles with a container that lacks an option. */
  readonly #offline = new Set<string>();

  constructor(is: ClusterDocument, given: ClusterDocument, options: ConversionOptions) {
    this.#is = is;
    this.#present = placesOf(is);
    this.#taken = new Set([...this.#present.keys(), ...placesOf(given).keys()]);
    this.#options = options;
  }

  convertRole(name: string, role: RoleDocument): RoleDocument {
    const all = Object.entries(role.resources ?? {});
    // One that the cluster still has in its former type stays so until `role convert`.
    const former = all.filter(([key, one]) => isFormer(one) && (this.#presentOf(key)?.type ?? CONTAINER) === CONTAINER);
    if (former.length === 0) return role;
    const isAlone = all.filter(([, one]) => one.type === CONTAINER || isFormer(one)).length === 1;
    const [network, networkDocument] = this.#networkOf(name, all);
    const converted = former.map(([key, one]) => {
      const properties = this.#propertiesOf(name, key, one.properties!, isAlone);
      return [
        key,
        properties === null ? one : { ...one, type: CONTAINER, needs: needing(one, network), properties },
      ] as const;
    });
    const resources = { ...role.resources, [network]: networkDocument, ...Object.fromEntries(converted) };
    return { ...role, ...(this.#offline.has(name) && { online: false }), resources };
  }

  #presentOf(resource: string): ResourceDocument | undefined {
    return this.#present.get(foldName(resource))?.resource;
  }

  #presentRole(role: string): RoleDocument | undefined {
    return Object.entries(this.#is.roles ?? {}).find(([name]) => foldName(name) === foldName(role))?.[1];
  }

  #networkOf(role: string, wanted: readonly (readonly [string, ResourceDocument])[]) {
    const now = this.#presentRole(role);
    const found = [...wanted, ...Object.entries(now?.resources ?? {})].find(
      ([, one]) => one.type === CONTAINER_NETWORK,
    );
    const name = found?.[0] ?? networkNameOf(role, (one) => this.#taken.has(foldName(one)));
    const addresses = wanted.flatMap(([key, { type }]) => (hasClientAddress(type) ? `[${key}]` : []));
    const document = { type: CONTAINER_NETWORK, properties: found?.[1].properties, needs: addresses.join(" and ") };
    return [name, document] as const;
  }

  /** @returns null = it is left as it is, and its creation then names the secret that cannot be read */
  #propertiesOf(role: string, name: string, former: PropertyBag, isAlone: boolean): PropertyBag | null {
    const converted = convert(name, former, isAlone, this.#options.sealing);
    const now = this.#presentOf(name)?.properties;
    if (now !== undefined) {
      if (converted !== null && converted.problems.length === 0) {
        const isConfinement = (key: string): boolean => CONFINEMENT.includes(key);
        return { ...pick(converted.properties, (key) => !isConfinement(key)), ...pick(now, isConfinement) };
      }
      // An earlier restore may have left it so.
      if (converted !== null && this.#options.isBackup && this.#presentRole(role)?.online === false)
        this.#offline.add(role);
      this.warnings.push(`'${name}' was converted since, and stays as it is.`);
      return now;
    }
    if (converted === null) return null;
    const { properties, problems, leftOut, isOnNode } = converted;
    if (problems.length > 0 && !this.#options.isBackup)
      throw invalid(`roles.${role}.resources.${name}.properties.CommandLine`, problems[0]!);
    if (problems.length > 0) {
      this.#offline.add(role);
      this.obstacles.push({
        what: `resource ${name}`,
        problem:
          `It was a container of release 0.5.0, and has lost a part of its CommandLine: ${problems.join("; ")}. ` +
          "Give it what it needs before you start it. See: muster resource set --help",
        outcome: `restored; role '${role}' stays offline`,
        offlineRole: role,
      });
    }
    this.warnings.push(
      `'${name}' is a container of release 0.5.0, and is converted.` +
        (isOnNode ? " It keeps the node's network and user ids." : "") +
        (leftOut.length > 0 ? ` It loses its ${leftOut.join(" and ")}, which ran on the node.` : ""),
    );
    return properties;
  }
}

/**
 * The document with a Container in the place of each container of release 0.5.0 that the cluster does not have as such.
 *
 * @throws MusterError MUSTER_INVALID_ARGUMENT if a file has one that cannot be converted
 */
export function withContainersConverted(
  is: ClusterDocument,
  given: ClusterDocument,
  options: ConversionOptions,
): WithContainers {
  const roles = Object.entries(given.roles ?? {});
  if (!roles.some(([, { resources = {} }]) => Object.values(resources).some(isFormer)))
    return { document: given, warnings: [], obstacles: [] };
  const converter = new Converter(is, given, options);
  const converted = Object.fromEntries(roles.map(([name, role]) => [name, converter.convertRole(name, role)]));
  return { document: { ...given, roles: converted }, warnings: converter.warnings, obstacles: converter.obstacles };
}
