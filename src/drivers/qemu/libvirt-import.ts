import { invalid } from "../../model/errors.ts";
import { withFeatures } from "../../model/roles/vm-plans.ts";
import { quoteWord } from "../../model/text/quote.ts";
import { printable } from "../../model/text/untrusted.ts";
import { vmValue } from "../../model/vms/spec.ts";
import type { VmSpec } from "../../model/vms/spec.ts";
import { readXml } from "../../platform/xml/reader.ts";
import type { XmlElement } from "../../platform/xml/reader.ts";
import { readDevices } from "./libvirt-devices.ts";
import type { AdapterChoices } from "./libvirt-devices.ts";
import { HYPER_V_FEATURES } from "./libvirt-export.ts";
import { bootOrderLoss, childOf, TPM_LOSS } from "./libvirt-losses.ts";
import type { ImportLoss } from "./libvirt-losses.ts";
import { Reader } from "./libvirt-reader.ts";

/**
 * Reads libvirt's domain XML. Whatever is not read here, or not known to be harmless, is a loss. So an element that a
 * later libvirt adds is refused.
 */

export interface ImportedDomain {
  readonly name: string;
  /** The hardware. Its `machineType` may be q35 or pc, and its `cpuModel` is "" unless the domain names one. */
  readonly spec: VmSpec;
  /** The file with its UEFI variables; null = it has none. */
  readonly variables: string | null;
  /** The file with the state of its TPM; null = there is none that Muster could use. */
  readonly tpmState: string | null;
  /** The value of the property BootOrder. */
  readonly bootOrder: readonly string[];
  /** The settings that are dropped or changed in a way that harms the guest. */
  readonly losses: readonly ImportLoss[];
  /** Every other element or attribute that is dropped or changed, in a few words each. */
  readonly changes: readonly string[];
}

export interface ImportChoices extends AdapterChoices {
  /** For a domain that has none. */
  readonly uuid: string;
}

const UNIT_POWERS = "bkmgt";
/** A real domain loses some dozen parts. */
const NOTES_MAX = 200;
const NOTE_LENGTH_MAX = 1_000;

/** @throws MusterError MUSTER_INVALID_ARGUMENT if it is no domain, or one that would not run without a dropped part */
export function readDomain(xml: string, choices: ImportChoices): ImportedDomain {
  const domain = readXml(xml);
  if (domain.name !== "domain") throw invalid("xml", `its root is <${printable(domain.name)}>, not <domain>`);
  const reader = new Reader();
  if (!/^(kvm|qemu)$/.test(reader.attribute(domain, "type")))
    throw invalid("xml", "only domains of type kvm or qemu can be imported");
  const name = reader.text(domain, "name");
  if (!/^[^/\p{Cc}]{1,255}$/u.test(name))
    throw invalid("xml", "the domain needs a <name> without a slash or a control character");
  if (Number(reader.attribute(domain, "id")) > 0)
    throw invalid(
      "xml",
      `it describes a running domain. Stop it with virsh shutdown ${quoteWord(name)}, and dump it again`,
    );
  const vcpu = reader.child(domain, "vcpu");
  reader.implied(vcpu, "placement", /^static$/);
  const processors = Number(reader.attribute(vcpu, "current") || (vcpu?.text ?? 1));
  if (!Number.isSafeInteger(processors) || processors < 1) throw invalid("xml", "<vcpu> is not a number of processors");
  const memoryMib = mibOf(reader, reader.child(domain, "memory")) ?? Number(vmValue({}, "Memory"));
  const [current] = reader.all(domain, "currentMemory");
  if (mibOf(new Reader(), current) === memoryMib) reader.whole(current);
  const bare: VmSpec = {
    uuid: reader.text(domain, "uuid").toLowerCase() || choices.uuid,
    memoryMib,
    processors,
    cpuModel: cpuModelOf(reader, domain),
    ...readBoot(reader, reader.child(domain, "os")),
    stateDirectory: null,
    ...(isSleepless(reader, childOf(domain, "pm")) && { isSleepless: true }),
    disks: [],
    networks: [],
  };
  const os = childOf(domain, "os");
  const devices = reader.child(domain, "devices");
  const { spec, bootOrder } = readDevices(reader, domain, bare, choices);
  readFixedDevices(reader, devices);
  const { hasTpm, tpmState } = readTpm(reader, childOf(devices, "tpm"), spec.uuid);
  const variables = bare.firmware === "uefi" ? readVariables(reader, os, name) : null;
  const hasSecureBoot = readSecureBoot(reader, os, spec, variables !== null);
  const features = { hasTpm, hasSecureBoot, ...readClockAndHyperV(reader, domain) };
  const order = bootOrderLoss(os, devices);
  if (order !== null) reader.losses.push(order);
  reader.noteRest(domain, "", "");
  if (reader.losses.length + reader.changes.length > NOTES_MAX)
    throw invalid(
      "xml",
      `more than ${NOTES_MAX} of its parts would be dropped. Remove those that the guest does not need`,
    );
  return {
    name,
    spec: withFeatures(spec, features),
    variables,
    tpmState,
    bootOrder,
    losses: reader.losses.map(({ kind, text }) => ({ kind, text: printable(text, NOTE_LENGTH_MAX) })),
    changes: reader.changes.map((text) => printable(text, NOTE_LENGTH_MAX)),
  };
}

function mibOf(reader: Reader, element: XmlElement | undefined): number | null {
  if (element === undefined) return null;
  const unit = (reader.attribute(element, "unit") || "KiB").toLowerCase();
  const power = UNIT_POWERS.indexOf(unit[0]!);
  const mib = Math.ceil((Number(element.text) * (/^[kmgt]b$/.test(unit) ? 1000 : 1024) ** power) / 1024 ** 2);
  if (power < 0 || !Number.isSafeInteger(mib) || mib < 1) throw invalid("xml", `<${element.name}> is not a size`);
  return mib;
}

function cpuModelOf(reader: Reader, domain: XmlElement): string {
  const [cpu] = reader.all(domain, "cpu");
  if ((cpu?.attributes.get("mode") ?? "custom") !== "custom" || reader.all(cpu, "model").length === 0) return "";
  for (const name of ["mode", "match", "check"]) reader.attribute(cpu, name);
  const model = reader.child(cpu, "model");
  reader.whole(model);
  const features = reader.all(cpu, "feature").map((feature) => {
    reader.whole(feature);
    const isOff = /^(disable|forbid)$/.test(feature.attributes.get("policy") ?? "");
    const name = feature.attributes.get("name") ?? "";
    if (!/^[\w.-]+$/.test(name)) throw invalid("xml", "each <cpu/feature> needs the name of one feature");
    return `${isOff ? "-" : "+"}${name}`;
  });
  return [model!.text.trim(), ...features].join(",");
}

function readBoot(reader: Reader, os: XmlElement | undefined): Pick<VmSpec, "machineType" | "firmware" | "kernel"> {
  const type = reader.child(os, "type");
  const arch = reader.attribute(type, "arch") || "x86_64";
  if (!/^(x86_64|i686)$/.test(arch)) throw invalid("xml", `only x86 guests can be imported, not ${printable(arch)}`);
  const given = reader.attribute(type, "machine") || "pc";
  const isKnown = /^(q35|pc|pc-(q35|i440fx)-\d+\.\d+)$/.test(given);
  const machineType = isKnown ? given : given.includes("q35") ? "q35" : "pc";
  if (!isKnown) reader.changes.push(`machine='${given}' becomes the newest ${machineType}`);
  const [loader] = reader.all(os, "loader");
  const isUefi = reader.attribute(os, "firmware") === "efi" || loader?.attributes.get("type") === "pflash";
  if (isUefi) reader.whole(loader);
  const path = reader.text(os, "kernel");
  const kernel =
    path === "" ? null : { path, initrd: reader.text(os, "initrd"), arguments: reader.text(os, "cmdline") };
  return { machineType, firmware: isUefi ? "uefi" : "bios", kernel };
}

/** libvirt 9.0 names its default file only while the domain runs. */
function readVariables(reader: Reader, os: XmlElement | undefined, name: string): string | null {
  if (childOf(os, "loader")?.attributes.get("stateless") === "yes") return null;
  const nvram = childOf(os, "nvram");
  reader.whole(nvram);
  const named = childOf(nvram, "source")?.attributes.get("file") ?? nvram?.text.trim();
  return named || `/var/lib/libvirt/qemu/nvram/${name}_VARS.fd`;
}

/** @param hasVariables they decide which keys the firmware has */
function readSecureBoot(reader: Reader, os: XmlElement | undefined, spec: VmSpec, hasVariables: boolean): boolean {
  const firmware = childOf(os, "firmware");
  const loader = childOf(os, "loader");
  reader.whole(firmware);
  const setting = (name: string): string | undefined =>
    firmware?.children.find(({ attributes }) => attributes.get("name") === name)?.attributes.get("enabled");
  const isAsked = [setting("secure-boot"), loader?.attributes.get("secure")].includes("yes");
  // libvirt 9.0 chooses the firmware at each start, and takes Debian's with Secure Boot unless the domain excludes it.
  const isPossible = hasVariables && spec.machineType.includes("q35") && setting("secure-boot") !== "no";
  const isDefault = isPossible && !loader?.text.trim();
  if (!isAsked && !isDefault && !/\.(secboot|ms)\./.test(loader?.text ?? "")) return false;
  if (spec.firmware !== "uefi" || !spec.machineType.includes("q35")) {
    reader.lose("keys", "Secure Boot is dropped, because it needs q35: the firmware no longer checks what it boots.");
    return false;
  }
  if (setting("enrolled-keys") !== "no") return true;
  if (hasVariables) reader.changes.push("Secure Boot is enforced only if the guest has enrolled keys");
  return hasVariables;
}

function readClockAndHyperV(reader: Reader, domain: XmlElement) {
  const clock = reader.child(domain, "clock");
  reader.implied(clock, "offset", /^(utc|localtime)$/);
  const hyperV = reader.child(reader.child(domain, "features"), "hyperv");
  const on = hyperV?.children.filter(({ attributes }) => attributes.get("state") === "on") ?? [];
  const hasHyperV = on.length > 0 || hyperV?.attributes.get("mode") === "passthrough";
  reader.implied(hyperV, "mode", /^custom$/);
  for (const one of on) if (HYPER_V_FEATURES.includes(one.name)) reader.whole(one);
  if (hasHyperV) reader.whole(clock?.children.find(({ attributes }) => attributes.get("name") === "hypervclock"));
  return { hasHyperV, hasLocalClock: clock?.attributes.get("offset") === "localtime" };
}

function isSleepless(reader: Reader, pm: XmlElement | undefined): boolean {
  const isOff = (name: string): boolean => childOf(pm, name)?.attributes.get("enabled") === "no";
  if (!isOff("suspend-to-mem") || !isOff("suspend-to-disk")) return false;
  reader.whole(pm);
  return true;
}

/** The TPM of the host, and one of version 1.2, stay unread. */
function readTpm(reader: Reader, tpm: XmlElement | undefined, uuid: string) {
  const backend = childOf(tpm, "backend");
  if (backend?.attributes.get("type") !== "emulator" || backend.attributes.get("version") === "1.2")
    return { hasTpm: false, tpmState: null };
  reader.whole(tpm);
  if (tpm!.attributes.get("model") === "tpm-crb") reader.changes.push("the TPM's interface becomes TIS instead of CRB");
  const source = childOf(backend, "source")?.attributes;
  if (childOf(backend, "encryption") === undefined && source?.get("type") !== "file")
    return {
      hasTpm: true,
      tpmState: `${source?.get("path") ?? `/var/lib/libvirt/swtpm/${uuid}/tpm2`}/tpm2-00.permall`,
    };
  reader.lose("keys", `The state of the TPM is encrypted, or not in a directory: ${TPM_LOSS}.`);
  return { hasTpm: true, tpmState: null };
}

function readFixedDevices(reader: Reader, devices: XmlElement | undefined): void {
  for (const name of ["serial", "console"]) {
    const [first] = reader.all(devices, name);
    if (first?.attributes.get("type") === "pty" && reader.all(first, "target")[0]?.attributes.get("type") !== "virtio")
      reader.whole(first);
  }
  for (const channel of reader.all(devices, "channel"))
    if (reader.all(channel, "target")[0]?.attributes.get("name") === "org.qemu.guest_agent.0") reader.whole(channel);
  for (const watchdog of reader.all(devices, "watchdog")) readWatchdog(reader, watchdog);
}

/** Muster's watchdog fails the role, which restarts the guest. */
function readWatchdog(reader: Reader, watchdog: XmlElement): void {
  reader.whole(watchdog);
  const model = watchdog.attributes.get("model");
  const action = watchdog.attributes.get("action") ?? "reset";
  if (action !== "reset")
    reader.lose(
      "devices",
      `<devices/watchdog action='${action}'> becomes Muster's watchdog, which restarts the guest.`,
    );
  else if (model !== "i6300esb") reader.changes.push(`the watchdog ${model} becomes an i6300esb`);
}
