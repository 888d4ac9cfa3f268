import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { quoteWord } from "../../../../src/model/text/command-line.ts";
import { condaPrograms, installFromConda } from "../../../support/conda.ts";
import { issueCertificate } from "../../certificate.ts";
import { Broken } from "../administrator.ts";
import { postgresql, replicas } from "../kinds/servers.ts";
import type { Change, Role, Scene } from "../scene.ts";
import { recreate } from "./roles.ts";

/** The columns of `muster postgresql`. */

const VERSIONS = [17, 18];

async function versionOf({ admin }: Scene, { name }: Role): Promise<number> {
  return Number.parseInt(await admin.run(`postgresql psql ${name} -- -Atc 'show server_version'`));
}

/** From here on the client verifies the certificate, so no later change may lose it. */
const setCertificate: Change = {
  name: "set-certificate",
  group: "settings",
  restarts: "none",
  appliesTo: (kind) => kind === replicas,
  async run(scene, role) {
    const { authority, options } = issueCertificate(scene.site.shared);
    await scene.admin.complete(`postgresql set-certificate ${role.name} ${options}`);
    const read = (name: string): string => readFileSync(join(dirname(authority), name), "utf8");
    role.secrets = { certificate: read("chain.pem"), key: read("key.pem") };
    role.client.redirect({ authority });
  },
};

/** A sequence can reach the newest version, and then changes nothing. */
const upgrade: Change = {
  name: "upgrade",
  group: "data",
  restarts: "role",
  appliesTo: (kind) => kind === replicas || kind === postgresql,
  async run(scene, role) {
    const from = await versionOf(scene, role);
    const to = VERSIONS.find((version) => version > from);
    if (to === undefined) return;
    const missing = installFromConda("postgresql", String(to));
    if (missing !== false) throw new Error(`the upgrade ${missing}`);
    const programs = condaPrograms("postgresql", String(to));
    await scene.admin.complete(`postgresql upgrade ${role.name} --to ${to} --programs ${programs}`);
    const { privateProperties } = await scene.resourceOf(role);
    const names =
      role.kind === replicas ? ["Version", "Programs"] : ["CommandLine", "HealthCheckCommand", "DataDirectory"];
    role.upgraded = names.map((name) => quoteWord(`${name}=${String(privateProperties[name])}`)).join(" ");
    if ((await versionOf(scene, role)) !== to) throw new Broken("effect", `'${role.name}' does not run version ${to}`);
  },
};

/** The data of the old version are still there, and must not be served again. */
const recreateUpgraded: Change = {
  ...upgrade,
  name: "recreate-upgraded",
  async run(scene, role) {
    if (role.upgraded === undefined) await upgrade.run(scene, role);
    await recreate.run(scene, role);
  },
};

export const POSTGRESQL_CHANGES: readonly Change[] = [setCertificate, upgrade, recreateUpgraded];
