import { readPlan } from "../drivers/file-servers/ctdb-files.ts";
import { CLUSTERED_SAMBA, Ctdb, UNCLUSTERED_MODULE } from "../drivers/file-servers/ctdb.ts";
import { DomainNames } from "../drivers/file-servers/domain-names.ts";
import { IdRecord } from "../drivers/file-servers/id-record.ts";
import { layoutOf } from "../drivers/file-servers/layout.ts";
import type { Layout } from "../drivers/file-servers/layout.ts";
import { whyNoMembership } from "../drivers/file-servers/membership.ts";
import { prepareNamespace, removeNamespace } from "../drivers/file-servers/namespace.ts";
import { Samba, whyNoSamba, whyWrongOption } from "../drivers/file-servers/samba.ts";
import { ShareKeeper } from "../drivers/file-servers/share-keeper.ts";
import { modulesIn, readSambaOptions } from "../drivers/file-servers/smb-conf.ts";
import { Warnings } from "../drivers/file-servers/warnings.ts";
import { invalid } from "../model/errors.ts";
import { CTDB_LIMIT_MS, PROBE_LIMIT_MS } from "../model/fault-times.ts";
import type { ScaleOutPlan } from "../model/file-servers/scale-out.ts";
import { SCALE_OUT_FILE_SERVER, STATE_FOLDER } from "../model/file-servers/types.ts";
import { installAdvice } from "../model/metapackages.ts";
import { isOnVolume } from "../model/storage/volumes.ts";
import { defineResourceType } from "../monitor/resource-type.ts";
import type { ResourceContext } from "../monitor/resource-type.ts";
import { sleepMs } from "../platform/clock.ts";
import { TOOL_PATH } from "../platform/run.ts";
import { text } from "./application-place.ts";
import { builtIn } from "./built-in.ts";
import { rootsOf, validateShares } from "./file-server.ts";

const PLAN_POLL_MS = 50;
/** After smbd has stopped, ctdbd keeps the durable handles of its clients for so long. */
const RECONNECT_MS = 10_000;

interface Instance {
  readonly layout: Layout;
  readonly ctdb: Ctdb;
  readonly warnings: Warnings;
  /** The servers; null = it has not started. */
  running: { readonly samba: Samba; readonly shares: ShareKeeper } | null;
}

/** Scale-Out File Server (Windows: resource types): one instance of a Samba that CTDB joins across the nodes. */
export const scaleOutFileServer = defineResourceType<Instance>({
  ...builtIn(SCALE_OUT_FILE_SERVER),

  validate(values, { isGated }) {
    validateShares(values, isGated);
    const options = readSambaOptions(values["SambaOptions"] as readonly string[], Object.keys(CLUSTERED_SAMBA));
    const module = modulesIn(options).find((name) => UNCLUSTERED_MODULE.test(name));
    if (module !== undefined) throw invalid("SambaOptions", `the module '${module}' is not safe on several nodes`);
  },

  async whyNotHere(values, place) {
    const noCtdb = await place.probe.whyNoProgram("ctdbd", "/", TOOL_PATH);
    if (noCtdb !== null) return `there is no program 'ctdbd'. ${installAdvice("samba", "samba-vfs-modules", "ctdb")}`;
    const options = values["SambaOptions"] as readonly string[];
    return (await whyNoSamba(place, "fileid")) ?? (await whyWrongOption(options)) ?? whyNoMembership(values, place);
  },

  isAliveLimitMs: () => PROBE_LIMIT_MS + 2 * CTDB_LIMIT_MS + 2_000,

  open(context) {
    const layout = layoutOf(context.resource.id);
    return { layout, ctdb: new Ctdb(context, layout), warnings: new Warnings(context), running: null };
  },

  async online(context, instance) {
    const { layout, ctdb, warnings } = instance;
    const roots = (): string[] => rootsOf(context).filter(isOnVolume);
    if (roots().length === 0) throw new Error("it depends on no shared volume. See: muster volume list");
    const plan = await untilPlanned(context);
    if (plan.problem !== null) throw new Error(plan.problem);
    prepareNamespace(layout);
    const name = text(context.values, "ServerName");
    await ctdb.start(plan, `/var/lib/ctdb/muster-${context.clusterId}-${name.toLowerCase()}`);
    context.progress("CTDB has recovered its databases");
    const shared = `${roots()[0]}/${STATE_FOLDER}`;
    const joinNote = `${shared}/domain-join-${name.toLowerCase()}`;
    const site = {
      layout,
      name,
      addresses: plan.addresses,
      stateDirectory: layout.run,
      joinNote,
      sidRecord: `${shared}/sid`,
    };
    const samba = new Samba(context, site, CLUSTERED_SAMBA);
    const ids = new IdRecord(`${shared}/last-id`);
    const names = new DomainNames(context, layout);
    // The ids of its instances differ only after the second dot.
    const applied = new IdRecord(
      `${shared}/applied-${context.clusterId}-${context.resource.id.split(".", 2).join(".")}`,
    );
    const shares = new ShareKeeper(context, { roots, samba, ganesha: null, warnings, ids, applied, names });
    instance.running = { samba, shares };
    await shares.apply();
    await samba.start();
    samba.administrators.check(warnings);
  },

  looksAlive(_context, { running }) {
    running?.shares.follow();
    return true;
  },

  async isAlive(_context, { running, ctdb, warnings }) {
    if (running === null) return { reason: "it was not started" };
    running.shares.check();
    const [unlisted, reachesAll] = await Promise.all([ctdb.followNodes(), ctdb.pingPeers()]);
    const apart = ctdb.whyApart();
    if (apart?.isFinal === true) return apart;
    warnings.set("nodes", apart?.reason ?? unlisted);
    // While a node is silent, smbd and winbindd wait on all nodes. That implies nothing about them or the controller.
    if (reachesAll) running.samba.membership?.check(warnings);
    else warnings.set("domain", null);
    if (reachesAll) running.samba.administrators.check(warnings);
    const reason = (await ctdb.problem()) ?? (reachesAll ? await running.samba.problem() : null);
    return reason === null || { reason };
  },

  async offline(context, { running, ctdb }) {
    running?.shares.close();
    const hasOpenFiles = await running?.samba.hasOpenFiles().catch(() => false);
    await running?.samba.stop();
    if (hasOpenFiles === true && (readPlan()?.serving.length ?? 0) > 0) await sleepMs(RECONNECT_MS, context.signal);
    await ctdb.stop();
  },

  terminate: (_context, { running }) => running?.shares.close(),

  close: (_context, { layout }) => removeNamespace(layout),
});

async function untilPlanned(context: ResourceContext): Promise<ScaleOutPlan> {
  for (; ; await sleepMs(PLAN_POLL_MS)) {
    context.signal.throwIfAborted();
    const plan = readPlan();
    if (plan !== null) return plan;
  }
}
