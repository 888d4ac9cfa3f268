import type { Command as Program } from "commander";
import type { ClusterAnswer } from "../../client/queries.ts";
import { detectionTimeOf, heartbeatText } from "../../model/heartbeat.ts";
import { clusterProperties } from "../../model/properties.ts";
import { asking, print } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { declaredCommands } from "../declared.ts";
import { propertyTables } from "../property-tables.ts";
import { upgradeLines } from "../upgrade-lines.ts";
import { clusterBackupCommands } from "./cluster-backup.ts";
import { certificateCommand } from "./cluster-certificate.ts";
import { clusterFileCommands } from "./cluster-file.ts";
import { rotateKeysCommand } from "./cluster-keys.ts";
import { clusterDomainCommands } from "./domain.ts";

/** Properties of the cluster as a whole; `muster status` shows its state. */
export function clusterCommands(program: Program): Program {
  const cluster = program.command("cluster").description("create, configure, back up and stop the cluster");
  asking(cluster.command("show").description("show the properties of the cluster")).action(
    async (options: CommonOptions) => {
      const one = await (await connect(options)).ask("cluster show");
      print(
        options,
        one,
        () => clusterText(one),
        () => [one.name],
      );
    },
  );
  declaredCommands(cluster);
  clusterFileCommands(cluster);
  clusterBackupCommands(cluster);
  certificateCommand(cluster);
  rotateKeysCommand(cluster);
  clusterDomainCommands(cluster);
  return cluster;
}

function clusterText(one: ClusterAnswer): string {
  return [propertyTables(clusterProperties, one.properties), ...heartbeatLines(one), ...upgradeLines(one)].join("\n\n");
}

function heartbeatLines({ heartbeat }: ClusterAnswer): string[] {
  if (heartbeat === undefined || heartbeat === null) return [];
  const { inForce, tokenMs } = heartbeat;
  const next =
    tokenMs === inForce.tokenMs ? "" : ` DetectionTime is changing to ${detectionTimeOf(tokenMs) / 1_000} s.`;
  return [`${heartbeatText(inForce)}${next}`];
}
