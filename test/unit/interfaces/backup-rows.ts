import { file } from "./rows.ts";
import type { Rows } from "./rows.ts";
import { PASSWORD, STORED } from "./simulated-backups.ts";
import type { Site } from "./site.ts";

/** The rows of procedure-rows.ts for backups. */

const [OLD, NEW] = ["sftp:backup@nas:/old", "s3:https://s3.example.com/new"];
const ENVIRONMENT = "AWS_ACCESS_KEY_ID=key";

const withNewTarget = async ({ client }: Site) => {
  await client.procedure("disk add", { name: "data", disk: "wwn:shared" });
  await client.procedure("role create", { name: "app", disks: ["data"], program: ["/srv/app"] });
  await client.procedure("backup target add", { name: "nas", repository: OLD, password: PASSWORD });
};
export const withTarget = async (site: Site) => {
  await withNewTarget(site);
  const roleId = `${STORED.clusterId}/${site.facade.state().groupIdNamed(STORED.role)}`;
  await site.facade.command({ verb: "backup.adopt", target: "nas", backups: [{ ...STORED, roleId, snapshots: [] }] });
};
const withRestore = async (site: Site) => {
  await withTarget(site);
  await site.client.procedure("backup restore", { role: "app", inPlace: true });
};
const OF_APP = { line: "app", form: [null, { role: "app" }], input: { role: "app" } } as const;
const withJob = async (site: Site) => {
  await withTarget(site);
  await site.client.procedure("backup job add", { name: "nightly", all: true });
};
const withDueJob = async (site: Site) => {
  await withJob(site);
  await site.facade.command({ verb: "backupjob.schedule", job: "nightly", dueAtWallMs: null, nextAtWallMs: 1 });
  await site.facade.command({ verb: "backupjob.schedule", job: "nightly", dueAtWallMs: 1, nextAtWallMs: 2 });
};

const add = (repository: string) =>
  ({
    line: `nas ${repository}`,
    form: [null, { name: "nas", repository }],
    input: { name: "nas", repository },
  }) as const;
const setPassword = (password: string) =>
  ({
    before: withTarget,
    line: `nas --password-file '${file(`restic ${password}`, password)}' --bandwidth 20`,
    form: ["nas", { password, bandwidth: "20" }],
    input: { target: "nas", password, bandwidth: 20 },
  }) as const;
const ofTarget = (target: string) => ({ line: target, form: [target, {}], input: { target } }) as const;
const ofJob = (job: string) => ({ before: withJob, line: job, form: [job, {}], input: { job } }) as const;
const forJob = (job: string) => ({ before: withJob, line: job, form: [null, { job }], input: { job } }) as const;
const ofBackup = (id: string) => ({ before: withTarget, line: id, form: [id, {}], input: { id } }) as const;

export const backupRows: Rows = {
  "backup target add": [
    add(NEW),
    {
      line: `nas ${OLD} --password-file ${file("restic", PASSWORD)} --environment-file ${file("env", ENVIRONMENT)}`,
      form: [null, { name: "nas", repository: OLD, password: PASSWORD, "environment-file": ENVIRONMENT }],
      input: { name: "nas", repository: OLD, password: PASSWORD, environment: ENVIRONMENT },
    },
    { ...add("sftp:n2:/new"), warning: /is on the node n2/ },
    { ...add(OLD), error: /the repository exists already/ },
    { ...add("nas:/backups"), error: /give a directory that begins with/ },
  ],
  "backup target set": [setPassword(PASSWORD), { ...setPassword("another"), error: /On n1, .* wrong password/ }],
  "backup target password": [
    { before: withTarget, ...ofTarget("nas"), isReading: true },
    { ...ofTarget("nas"), error: /There is no backup target named 'nas'/ },
  ],
  "backup target adopt": [
    { before: withNewTarget, ...ofTarget("nas"), warning: /only if you know their origin/ },
    { ...ofTarget("nas"), error: /There is no backup target named 'nas'/ },
  ],
  "backup target repair": [
    { before: withTarget, ...ofTarget("nas") },
    { ...ofTarget("nas"), error: /There is no backup target named 'nas'/ },
  ],
  "backup target remove": [
    { before: withTarget, ...ofTarget("nas"), warning: /Only your own copy of the password/ },
    { before: withJob, ...ofTarget("nas"), error: /a job uses it/ },
  ],
  "backup job add": [
    {
      before: withTarget,
      line: "nightly --target nas --all --at 02:00,14:30 --keep-daily 7",
      form: [null, { name: "nightly", target: "nas", all: "yes", at: "02:00,14:30", "keep-daily": "7" }],
      input: { name: "nightly", target: "nas", all: true, at: ["02:00", "14:30"], keepDaily: 7 },
    },
    {
      before: withTarget,
      line: "nightly",
      form: [null, { name: "nightly" }],
      input: { name: "nightly" },
      error: /give --all or --roles/,
    },
  ],
  "backup job set": [
    {
      before: withJob,
      line: "nightly --roles app --keep-weekly 0 --at none",
      form: ["nightly", { roles: "app", "keep-weekly": "0", at: "" }],
      input: { job: "nightly", roles: ["app"], keepWeekly: 0, at: [] },
      warning: /no longer keeps are deleted/,
    },
    {
      before: withJob,
      line: "nightly --at 2pm",
      form: ["nightly", { at: "2pm" }],
      input: { job: "nightly", at: ["2pm"] },
      error: /up to 24 times/,
    },
  ],
  "backup job remove": [
    { ...ofJob("nightly"), warning: /no longer expire/ },
    { ...ofJob("weekly"), error: /There is no backup job named 'weekly'/ },
  ],
  "backup run": [forJob("nightly"), { line: "", form: [null, {}], input: {}, error: /there is no backup \w+ yet/ }],
  "backup verify": [
    { before: withTarget, line: "nas", form: [null, { target: "nas" }], input: { target: "nas" } },
    { line: "", form: [null, {}], input: {}, error: /there is no backup \w+ yet/ },
  ],
  "backup test": [
    { before: withTarget, ...OF_APP },
    { before: withNewTarget, ...OF_APP, error: /has made no backup of role 'app'/ },
  ],
  "backup cancel": [
    { ...forJob("nightly"), before: withDueJob },
    { ...forJob("weekly"), error: /no backup job named/ },
  ],
  "backup delete": [
    {
      before: withTarget,
      line: `${STORED.id} --from-cluster c`,
      form: [STORED.id, { "from-cluster": "c" }],
      input: { id: STORED.id, fromCluster: "c" },
      warning: /the only backup of role 'app'/,
    },
    { ...ofBackup("12345678"), error: /There is no backup 12345678/ },
  ],
  "backup undo": [
    { before: withRestore, ...OF_APP, warning: /deleted after 24 hours/ },
    { before: withTarget, ...OF_APP, error: /has no former data/ },
  ],
  "backup discard": [
    { before: withRestore, ...OF_APP },
    { before: withTarget, ...OF_APP, error: /has no former data/ },
  ],
  "backup restore": [
    {
      before: withTarget,
      line: `app --in-place --backup ${STORED.id}`,
      form: [null, { role: "app", "in-place": "yes", backup: STORED.id }],
      input: { role: "app", inPlace: true, backup: STORED.id },
      warning: /deleted after 24 hours/,
    },
    {
      before: withTarget,
      line: "app --path /srv/data/plan.ods",
      form: [null, { role: "app", path: "/srv/data/plan.ods" }],
      input: { role: "app", path: "/srv/data/plan.ods" },
    },
    { before: withTarget, line: "app", form: [null, { role: "app" }], input: { role: "app" }, error: /'app' exists/ },
  ],
};
