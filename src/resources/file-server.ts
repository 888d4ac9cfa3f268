import { DomainNames } from "../drivers/file-servers/domain-names.ts";
import { ExportNumbers } from "../drivers/file-servers/export-numbers.ts";
import { Ganesha, whyNoGanesha } from "../drivers/file-servers/ganesha.ts";
import { IdRecord } from "../drivers/file-servers/id-record.ts";
import { layoutOf } from "../drivers/file-servers/layout.ts";
import type { Layout } from "../drivers/file-servers/layout.ts";
import { checkMembership, whyNoMembership } from "../drivers/file-servers/membership.ts";
import { prepareNamespace, removeNamespace } from "../drivers/file-servers/namespace.ts";
import { Samba, whyNoSamba, whyWrongOption } from "../drivers/file-servers/samba.ts";
import { ShareKeeper } from "../drivers/file-servers/share-keeper.ts";
import { readSambaOptions } from "../drivers/file-servers/smb-conf.ts";
import { Warnings } from "../drivers/file-servers/warnings.ts";
import { invalid } from "../model/errors.ts";
import { PROBE_LIMIT_MS } from "../model/fault-times.ts";
import { checkServerName, isBelow, readShareConfiguration } from "../model/file-servers/settings.ts";
import { checkAdministrators, shareRootsOf, SHARE_PROBLEMS } from "../model/file-servers/settings.ts";
import { FILE_SERVER } from "../model/file-servers/types.ts";
import { STATE_FOLDER } from "../model/file-servers/types.ts";
import { defineResourceType } from "../monitor/resource-type.ts";
import type { PrivateValues, ResourceContext } from "../monitor/resource-type.ts";
import { makeDirectory } from "../platform/safe-files.ts";
import { text } from "./application-place.ts";
import { builtIn } from "./built-in.ts";
import { addressesOf } from "./network-name-values.ts";

interface FileServer {
  readonly layout: Layout;
  /** The servers; null = it has not started. */
  running: {
    readonly samba: Samba;
    readonly ganesha: Ganesha;
    readonly shares: ShareKeeper;
    readonly warnings: Warnings;
  } | null;
}

/** File Server (Windows: resource types): Samba and nfs-ganesha at the role's address, with their state on its disk. */
export const fileServer = defineResourceType<FileServer>({
  ...builtIn(FILE_SERVER),

  validate(values, { isGated }) {
    validateShares(values, isGated);
    if (!new RegExp(`^(/[\\w.@+-]+)+/\\${STATE_FOLDER}$`).test(text(values, "StateDirectory")))
      throw invalid("StateDirectory", `a path without spaces that ends in /${STATE_FOLDER} is required`);
  },

  async whyNotHere(values, place) {
    const hasNfs = readShareConfiguration(values).shares.some(({ protocol }) => protocol === "nfs");
    const noNfs = hasNfs ? await whyNoGanesha() : null;
    const noSamba = (await whyNoSamba(place)) ?? (await whyWrongOption(values["SambaOptions"] as readonly string[]));
    return noSamba ?? (await whyNoMembership(values, place)) ?? (noNfs && SHARE_PROBLEMS[noNfs]);
  },

  isAliveLimitMs: () => 2 * PROBE_LIMIT_MS + 2_000,

  open: ({ resource }) => ({ layout: layoutOf(resource.id), running: null }),

  async online(context, server) {
    const { layout } = server;
    const name = text(context.values, "ServerName");
    const stateDirectory = text(context.values, "StateDirectory");
    const addresses = addressesOf(context.providers, false);
    if (addresses.length === 0) throw new Error("it depends on no address that is online");
    const root = rootsOf(context).find((one) => isBelow(stateDirectory, one));
    if (root === undefined)
      throw new Error(`StateDirectory ${stateDirectory} is not on a disk that it depends on. See: muster disk list`);
    await makeDirectory(stateDirectory, { mode: 0o700 });
    for (const own of ["private", "state", "nfs"]) await makeDirectory(`${stateDirectory}/${own}`);
    prepareNamespace(layout);
    const joinNote = `${stateDirectory}/private/domain-join`;
    const sidRecord = `${stateDirectory}/sid`;
    const samba = new Samba(context, { layout, name, addresses, stateDirectory, joinNote, sidRecord });
    const nfs = { owner: name, address: addresses[0]!, recoveryRoot: `${stateDirectory}/nfs` };
    const ganesha = new Ganesha(context, layout, nfs, new ExportNumbers(root, name));
    const warnings = new Warnings(context);
    const ids = new IdRecord(`${stateDirectory}/last-id`);
    const names = new DomainNames(context, layout);
    const shares = new ShareKeeper(context, { roots: () => rootsOf(context), samba, ganesha, warnings, ids, names });
    server.running = { samba, ganesha, shares, warnings };
    await shares.apply();
    await samba.start();
    samba.administrators.check(warnings);
  },

  looksAlive(_context, { running }) {
    running?.shares.follow();
    return true;
  },

  async isAlive(_context, { running }) {
    if (running === null) return { reason: "it was not started" };
    running.shares.check();
    running.samba.membership?.check(running.warnings);
    running.samba.administrators.check(running.warnings);
    const reason = (await running.samba.problem()) ?? (await running.ganesha.problem());
    return reason === null || { reason };
  },

  async offline(_context, { running }) {
    running?.shares.close();
    await Promise.all([running?.samba.stop(), running?.ganesha.stop()]);
  },

  terminate: (_context, { running }) => running?.shares.close(),

  close: (_context, { layout }) => removeNamespace(layout),
});

/** Validation common to both kinds of file server. @throws MusterError naming the property */
export function validateShares(values: PrivateValues, isGated: boolean): void {
  if (!isGated) throw invalid("ServerName", "the nodes of this cluster share one machine. Use: muster lab up");
  checkServerName(text(values, "ServerName"), "ServerName");
  readShareConfiguration(values);
  checkAdministrators(values["Administrators"] as readonly string[]);
  checkMembership(values);
  readSambaOptions(values["SambaOptions"] as readonly string[]);
}

export function rootsOf({ providers }: ResourceContext): string[] {
  return shareRootsOf(providers.filter(({ isOnline }) => isOnline).map(({ resource }) => resource));
}
