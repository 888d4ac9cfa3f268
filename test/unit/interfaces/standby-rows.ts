import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { mock } from "node:test";
import { announcementOf, Link } from "../../../src/api/standby/link.ts";
import type { Peer } from "../../../src/model/standby/pairing.ts";
import { createKeySet } from "../../../src/platform/security/key-set.ts";
import { formatStandbyToken } from "../../../src/platform/security/standby-token.ts";
import { writeKeySet } from "../../../src/service/directory/key-files.ts";
import { directory } from "./rows.ts";
import type { Rows } from "./rows.ts";
import { PASSWORD } from "./simulated-backups.ts";
import type { Site } from "./site.ts";

/** The rows of procedure-rows.ts for a standby. The other site agrees to everything, and has no data. */

const NAS = { name: "nas", repository: "sftp:backup@nas:/old", password: PASSWORD };
const BACKUPS = { ids: {}, pending: null, isAdvancing: false, problem: null };
const FAR: Peer = {
  clusterId: "far",
  name: "far",
  authority: "far",
  apiPort: 1,
  nodes: [{ name: "far1", addresses: ["192.0.2.1"], sources: ["192.0.2.1"] }],
  side: "active",
  term: 0,
  sinceWallMs: 0,
  link: 0,
};
export const TOKEN = formatStandbyToken({ ...FAR, id: "0123456789ab", secret: "secret", addresses: [["192.0.2.1"]] });
const keys = mkdtempSync(join(directory, "keys"));
writeKeySet(keys, await createKeySet("c"));

mock.method(Link.prototype, "send", async (...[, { kind }]: Parameters<Link["send"]>) => ({
  greeting: kind === "handOver" ? { site: { ...FAR, side: "standby", term: 1 } } : { site: FAR, backups: BACKUPS },
  target: { ...NAS, bandwidth: 0, verifyDays: 0 },
  attempt: 1,
  link: 0,
}));

export async function withTargets({ client, facade }: Site): Promise<void> {
  Object.assign(facade, { directory: keys });
  Object.assign(facade.configuration, { host: { apiPort: 1 } });
  await client.procedure("backup target add", NAS);
  await client.procedure("backup target add", { ...NAS, name: "own", repository: "sftp:backup@own:/old" });
}

export async function asStandby(site: Site): Promise<void> {
  const { client, facade, calls } = site;
  await withTargets(site);
  await client.procedure("standby pair", { token: TOKEN, keepIn: "own" });
  await facade.command({ verb: "group.create", name: "app" });
  const configuration = { id: "00000000", atWallMs: Date.now() };
  const change = { configuration, refreshed: announcementOf(BACKUPS), hasAllSettings: true };
  await facade.command({ verb: "standby.note", term: 0, change });
  facade.jobs["standby.rehearse"] = () => (calls.push("rehearse"), [{ role: "app", hasPassed: true, text: "it runs" }]);
}

const PLAIN = { line: "", form: [null, {}], input: {} } as const;
const ALONE = { ...PLAIN, error: /not paired/ };
const joining = (token: string) =>
  ({
    before: withTargets,
    line: `${token} --keep-in own --map 10.0.0.0/24=10.9.0.0/24`,
    form: [null, { token, "keep-in": "own", map: "10.0.0.0/24=10.9.0.0/24" }],
    input: { token, keepIn: "own", map: ["10.0.0.0/24=10.9.0.0/24"] as string[] },
  }) as const;

export const standbyRows: Rows = {
  "standby token": [
    { before: withTargets, line: "--target nas", form: [null, { target: "nas" }], input: { target: "nas" } },
    { before: withTargets, ...PLAIN, error: /name one of nas, own/ },
  ],
  "standby pair": [
    joining(TOKEN),
    { before: asStandby, line: "--max-age 1h", form: [null, { "max-age": "1h" }], input: { maxAgeMs: 3_600_000 } },
    { ...joining("other"), error: /token/ },
  ],
  "standby test": [{ before: asStandby, ...PLAIN }, ALONE],
  "standby promote": [
    {
      before: asStandby,
      line: "--force",
      form: [null, { force: "yes" }],
      input: { force: true },
      warning: /serves on/,
    },
    { before: asStandby, ...PLAIN, error: /'far' answers/, compares: (site) => site.calls.join() },
  ],
  "standby switchover": [{ before: asStandby, ...PLAIN }, ALONE],
  "standby unpair": [{ before: asStandby, ...PLAIN, warning: /set to offline/ }, ALONE],
};
