import {
  chapLoginsOf,
  findAlert,
  findRealm,
  hasUnsortedValues,
  keptProperties,
  levelOf,
  storedTexts,
} from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { changeTarget } from "../../model/alerts/records.ts";
import { mapTextsOf, propertyTexts, secretTextsOf } from "../../model/commands/secrets.ts";
import { invalid } from "../../model/errors.ts";
import { lacksSecret } from "../../model/errors.ts";
import type { Command } from "../../model/inputs.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { API_CERTIFICATE } from "../../model/properties/cluster.ts";
import type { PropertyBag, PropertyTable } from "../../model/properties/definition.ts";
import { errorWithoutQuotes } from "../../model/secret-quotes.ts";
import { HIDDEN, hideGiven, isSealed, mapSecrets, SECRET_MARK, withoutPlainMark } from "../../model/secrets.ts";
import type { MonitorOrder } from "../../monitor/contract.ts";
import type { Secrets } from "../../platform/security/secrets.ts";
import type { Examination } from "../peers/payloads.ts";
import { refuseOpenPasswords } from "./open-options.ts";

/** Encrypts secrets for the log, and decrypts them again. */

/**
 * A command with its secrets in clear text. `(set)` stands for the stored value, and a value from a backup for itself.
 *
 * @throws MusterError MUSTER_INVALID_ARGUMENT for a secret that is not known here, or a value that cannot be secret
 */
export function openCommand(state: ClusterState, secrets: Secrets, command: Command): Command {
  return mapGivenSecrets(state, secrets, command, (text) => text);
}

/** A command as it enters the log. @throws MusterError as {@link openCommand} */
export function sealCommand(state: ClusterState, secrets: Secrets, command: Command): Command {
  return mapGivenSecrets(state, secrets, command, (text) => secrets.seal(text));
}

/** The level from which a value is encrypted unless it is plain. Nodes of earlier releases open only some of them. */
export const SORTING_LEVEL = 8;

function mapGivenSecrets(
  state: ClusterState,
  secrets: Secrets,
  asked: Command,
  change: (clear: string) => string,
): Command {
  const command = refuseOpenPasswords(state, asked);
  const { table } = keptProperties(state, command);
  const stored = storedTexts(state, command);
  const others = propertyTexts(mapTextsOf(command, table, hideGiven));
  if (table.length > 0 && others.some((text) => text.startsWith(SECRET_MARK)))
    throw invalid(
      "properties",
      "Muster must be able to read this value. Only variables, commands and URLs can be secret",
    );
  const open = (text: string, name: string): string => {
    if (text.startsWith(SECRET_MARK)) return text.slice(SECRET_MARK.length);
    const meant = text === HIDDEN ? stored.get(name) : text;
    if (meant === undefined)
      throw lacksSecret(name, `${HIDDEN} keeps the stored value, but there is none. Give its value`);
    const opened = secrets.read(meant);
    if (isSealed(opened)) throw invalid(name, "another cluster encrypted it; give its value");
    return opened;
  };
  const isOlder = levelOf(state) < SORTING_LEVEL;
  return mapTextsOf(command, table, (given, place) => {
    const before = stored.get(place.name) ?? "";
    const text = given === before ? given : withoutPlainMark(given, place);
    if (place.secrecyOf(text) === "public") return text;
    const clear = open(text, place.name);
    const isUnchanged = clear === before && !text.startsWith(SECRET_MARK);
    const secrecy = place.secrecyOf(text === HIDDEN ? clear : text);
    const isMarked = text !== given && !hasUnsortedValues(state);
    if (isMarked && text === HIDDEN && secrecy === "secret")
      throw invalid(place.name, "it stays secret, because its name or its value looks like that of a password");
    // Nodes of the earlier release would run the encrypted text.
    if (isOlder && (isUnchanged || command.verb.startsWith("backupjob."))) return clear;
    if (secrecy === "secret") return change(clear);
    // A value that is stored as a secret stays one when it is set again.
    if (isMarked || isSealed(before)) return isMarked ? clear : change(clear);
    const isPlain = secrecy === "plain" || isOlder || (isUnchanged && !hasUnsortedValues(state));
    return isPlain ? clear : change(clear);
  });
}

/** An error about a command, without the secrets that it quotes. */
export function withoutSecretsOf(state: ClusterState, command: Command, error: unknown): unknown {
  return errorWithoutQuotes(error, secretTextsOf(command, keptProperties(state, command).table));
}

/**
 * Whether a command would only set secrets that are the same already: a file may have them as they are. Only for
 * callers who may set them, because it reveals whether a guess is right.
 */
export function setsWhatIsKept(state: ClusterState, secrets: Secrets, command: Command): boolean {
  const { kept } = keptProperties(state, command);
  const isKept = (bag: PropertyBag = {}): boolean =>
    Object.entries(bag).every(([name, value]) => JSON.stringify(kept[name]) === JSON.stringify(value));
  const sealed = sealCommand(state, secrets, command);
  const hasOnly = (...fields: string[]): boolean =>
    Object.keys(sealed).every((one) => ["verb", ...fields].includes(one));
  switch (sealed.verb) {
    case "cluster.set":
      return hasOnly("properties") && isKept(sealed.properties);
    case "resource.set":
      return hasOnly("resource", "privateProperties", "force") && isKept(sealed.privateProperties);
    case "node.set":
      return hasOnly("node", "properties") && isKept(sealed.properties);
    case "quorum.set":
      return sealed.witness != null && Object.keys(kept).length > 0 && isKept(sealed.witness.properties);
    case "alert.set":
      return hasOnly("alert", "to") && sealed.to === findAlert(state, sealed.alert).to;
    case "realm.set":
      return hasOnly("realm", "password") && sealed.password === findRealm(state, sealed.realm).password;
    default:
      return false;
  }
}

/** As it is kept, encrypted; "" = there is none but the cluster's own. */
export function keptCertificate(state: ClusterState): string {
  return String(keptProperties(state, { verb: "cluster.set" }).kept[API_CERTIFICATE] ?? "");
}

/** Where an alert goes. */
export function openTarget(secrets: Secrets, to: string): string {
  return changeTarget(to, (text) => secrets.read(text));
}

/** The monitor and the programs that it starts get secrets as they are. */
export function openOrder(state: ClusterState, secrets: Secrets, order: MonitorOrder): MonitorOrder {
  if (order.kind === "migrate") return { ...order, key: secrets.migrationKey(order.resource, order.attempt) };
  if (order.kind !== "online" && order.kind !== "update") return order;
  const logins = order.kind === "online" ? chapLoginsOf(state, order.resource) : [];
  const chapLogins = logins.map((one) => ({ ...one, secret: secrets.read(one.secret) }));
  const opened = {
    ...order,
    resource: openResource(state, secrets, order.resource),
    ...(logins.length > 0 && { chapLogins }),
  };
  if (opened.kind !== "online" || opened.incoming === undefined) return opened;
  return {
    ...opened,
    incoming: { ...opened.incoming, key: secrets.migrationKey(order.resource.id, opened.generation) },
  };
}

export function openResource(state: ClusterState, secrets: Secrets, resource: ResourceRecord): ResourceRecord {
  const { table } = keptProperties(state, { verb: "resource.set", resource: resource.id });
  return { ...resource, privateProperties: openProperties(table, secrets, resource.privateProperties) };
}

export function openExamination(state: ClusterState, secrets: Secrets, examination: Examination): Examination {
  const { type, before, after } = examination;
  const { table } = keptProperties(state, { verb: "resource.create", name: "", group: "", type });
  return {
    ...examination,
    before: before === null ? null : openProperties(table, secrets, before),
    after: openProperties(table, secrets, after),
  };
}

function openProperties(table: PropertyTable, secrets: Secrets, bag: PropertyBag): PropertyBag {
  return mapSecrets(table, bag, (text) => secrets.read(text));
}
