import { existsSync, globSync } from "node:fs";
import { hostname } from "node:os";
import { DRBD_DIRECTORY, DRBD_RESOURCE_NAME, setAsideFile } from "../../../../model/storage/plain-drbd.ts";
import type { PlainConfiguration, PlainHost, PlainResource } from "../../../../model/storage/plain-drbd.ts";
import { runTool } from "../../../../platform/run.ts";
import { readXml } from "../../../../platform/xml/reader.ts";
import type { XmlElement } from "../../../../platform/xml/reader.ts";
import { whyNoDrbd } from "./device.ts";

/** The configuration files of DRBD, as drbdadm reads them. Errors are clauses. */

const LIMIT_MS = 30_000;

export async function drbdadm(...args: string[]): Promise<string> {
  const { code, output, errors } = await runTool("drbdadm", args, LIMIT_MS);
  if (code !== 0) throw new Error(`drbdadm ${args.join(" ")} failed: ${errors}`);
  return output;
}

/** @param resource is included even if its file is set aside */
export async function readConfiguration(resource: string): Promise<PlainConfiguration> {
  if (!DRBD_RESOURCE_NAME.test(resource)) throw new Error(`'${resource}' is not the name of a DRBD resource`);
  // The loaded module decides which dialect drbdadm reads.
  const problem = await whyNoDrbd();
  if (problem !== null) throw new Error(problem);
  const more = existsSync(setAsideFile(resource)) ? ["--config-to-test", setAsideFile(resource)] : [];
  // Without any resource, drbdadm fails.
  const isEmpty = more.length === 0 && globSync(`${DRBD_DIRECTORY}/*.res`).length === 0;
  const xml = await drbdadm(...more, "dump-xml", "all").catch((error: unknown) => {
    if (isEmpty) return "<config/>";
    throw error;
  });
  return { hostName: hostname(), resources: resourcesIn(xml) };
}

/** @param xml the output of `drbdadm dump-xml all` */
export function resourcesIn(xml: string): PlainResource[] {
  const root = readXml(xml);
  return childrenOf(root, "resource").map((resource) => {
    const sections = [...childrenOf(root, "common"), resource].flatMap((one) => childrenOf(one, "section"));
    const options = sections.flatMap((section) => childrenOf(section, "option"));
    const option = (name: string): string | undefined =>
      options.findLast(({ attributes }) => attributes.get("name") === name)?.attributes.get("value");
    return {
      name: resource.attributes.get("name")!,
      file: resource.attributes.get("conf-file-line")!.replace(/:\d+$/, ""),
      hosts: childrenOf(resource, "host").map(hostOf),
      protocol: option("protocol")?.toUpperCase() ?? "C",
      allowsTwoPrimaries: (option("allow-two-primaries") ?? "no") !== "no",
    };
  });
}

function hostOf(host: XmlElement): PlainHost {
  const [address] = childrenOf(host, "address");
  return {
    names: host.attributes.get("name")?.split(" ") ?? [],
    address: address?.text ?? "",
    port: Number(address?.attributes.get("port")),
    volumes: childrenOf(host, "volume").map((volume) => ({
      number: Number(volume.attributes.get("vnr")),
      minor: Number(childrenOf(volume, "device")[0]?.attributes.get("minor")),
      disk: childrenOf(volume, "disk")[0]?.text ?? "",
      metadata: childrenOf(volume, "meta-disk")[0]?.text ?? "",
    })),
    hasProxy: childrenOf(host, "proxy").length > 0,
  };
}

function childrenOf(element: XmlElement, name: string): XmlElement[] {
  return element.children.filter((child) => child.name === name);
}
