import { PROTECT_SMB } from "../../model/file-servers/properties.ts";
import { readShareConfiguration } from "../../model/file-servers/settings.ts";
import type { HealthLine } from "../../model/health.ts";
import { muster } from "../../model/text/quote.ts";
import { fileServers } from "../state/file-servers.ts";
import { groupOf } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { describeIscsiTargets } from "./iscsi.ts";

/** File servers, shares and targets that lack a protection which new ones have. Reads only. */

export function unprotectedFileServers(state: ClusterState): HealthLine[] {
  return fileServers(state).flatMap((server) => {
    const role = groupOf(state, server).name;
    const unsigned = {
      text: `File server '${role}' does not require signing. Requiring it locks out clients that cannot sign.`,
      command: muster`resource set ${server.name} ProtectSmb=1`,
    };
    const exported = readShareConfiguration(server.privateProperties)
      .shares.filter(({ protocol, privilegedPort }) => protocol === "nfs" && !privilegedPort)
      .map(({ name }) => ({
        text: `NFS share '${name}' trusts every user of a client. A privileged port can lock out those behind NAT.`,
        command: muster`share set ${name} --role ${role} --privileged-port`,
      }));
    return [...(server.privateProperties[PROTECT_SMB] === 1 ? [] : [unsigned]), ...exported];
  });
}

export function targetsWithoutChap(state: ClusterState): HealthLine[] {
  return describeIscsiTargets(state)
    .filter(({ chapUser }) => chapUser === null)
    .map(({ name, role }) => ({
      text: `iSCSI target '${name}' trusts a claimed name. With CHAP, initiators need the secret at their next login.`,
      command: muster`iscsi target set ${name} --role ${role} --chap`,
    }));
}
