import {
  Activity,
  Archive,
  Boxes,
  ChartNoAxesGantt,
  ClipboardCheck,
  FolderOpen,
  HardDrive,
  KeyRound,
  LayoutDashboard,
  LayoutGrid,
  Monitor,
  Network,
  RefreshCw,
  Server,
  Settings,
  Split,
  Vote,
} from "lucide-preact";
import type { LucideIcon } from "lucide-preact";
import { kinds } from "../actions/kinds.ts";
import type { Kind } from "../actions/kinds.ts";
import { lazily } from "../app/lazily.tsx";
import type { Page, PageProps, Section } from "../app/page.ts";
import { paramsOf } from "../app/router.ts";
import type { Query } from "../app/router.ts";
import * as events from "./events/view.tsx";
import type * as Later from "./later.ts";
import * as nodes from "./nodes/list.tsx";
import * as overview from "./overview/view.tsx";
import * as roles from "./roles/list.tsx";

/** The navigation: every section with its pages. */

const later = (name: keyof typeof Later): Page["View"] =>
  lazily<PageProps>(async () => ({ View: (await import("./later.ts"))[name] }));

const page = (path: string, title: string, View: Page["View"]): Page => ({ path, title, View });
const list = (kind: Kind, title: string, View: Page["View"]): Page => page(kinds[kind].list, title, View);
const one = (kind: Kind, View: Page["View"]): Page => page(`${kinds[kind].list}/:name/:tab?`, kinds[kind].title, View);

function section(title: string, icon: LucideIcon, pages: Page[], inside: Page[] = []): Section {
  return { title, icon, pages, inside };
}

/** By their headings in the sidebar. */
export const sectionGroups: Readonly<Record<string, readonly Section[]>> = {
  "": [
    section("Overview", LayoutDashboard, [page("/", "Overview", overview.View)]),
    section("Map", LayoutGrid, [page("/map", "Map", later("MapView"))]),
  ],
  Workloads: [
    section(
      "Roles",
      Boxes,
      [
        list("role", "Roles", roles.List),
        list("resource", "Resources", later("ResourcesList")),
        list("rule", "Affinity rules", later("RulesList")),
        list("order", "Start orders", later("OrdersList")),
        list("type", "Resource types", later("TypesList")),
      ],
      [
        one("role", later("RoleOne")),
        one("resource", later("ResourcesOne")),
        one("rule", later("RulesOne")),
        one("order", later("OrdersOne")),
      ],
    ),
    section(
      "Virtual machines",
      Monitor,
      [list("vm", "Virtual machines", later("VmsList")), list("image", "Images", later("ImagesList"))],
      [one("vm", later("VmOne"))],
    ),
    section(
      "Shares",
      FolderOpen,
      [
        list("share", "Shares", later("SharesList")),
        page("/open-files", "Open files", later("OpenFilesView")),
        list("share user", "Share users", later("ShareUsersList")),
      ],
      [one("share", later("SharesOne"))],
    ),
    {
      ...section("Load balancing", Split, [list("nlb", "Load balancing", later("BalancingView"))]),
      isForBalancing: true,
    },
  ],
  Infrastructure: [
    section(
      "Nodes",
      Server,
      [list("node", "Nodes", nodes.List), list("site", "Sites", later("SitesList"))],
      [one("node", later("NodeOne")), one("site", later("SitesOne"))],
    ),
    section(
      "Storage",
      HardDrive,
      [
        list("disk", "Disks", later("DisksList")),
        list("pool", "Pools", later("PoolsList")),
        list("volume", "Shared volumes", later("VolumesList")),
        list("iscsi target", "iSCSI targets", later("IscsiList")),
      ],
      [one("disk", later("DisksOne")), one("pool", later("PoolsOne")), one("volume", later("VolumesOne"))],
    ),
    section("Backups", Archive, [
      list("backup", "Backups", later("BackupsView")),
      list("standby", "Standby site", later("StandbyView")),
    ]),
    section(
      "Networks",
      Network,
      [list("network", "Networks", later("NetworksList"))],
      [one("network", later("NetworksOne"))],
    ),
    section("Quorum", Vote, [list("witness", "Quorum", later("QuorumView"))]),
  ],
  Monitoring: [
    section(
      "Activity",
      Activity,
      [
        page("/events", "Events", events.View),
        list("operation", "Operations", later("OperationsList")),
        page("/audit", "Audit log", later("AuditView")),
        list("alert", "Alerts", later("AlertsList")),
      ],
      [one("alert", later("AlertsOne"))],
    ),
    section(
      "Timeline",
      ChartNoAxesGantt,
      [page("/timeline", "Timeline", later("TimelineView")), page("/failovers", "Failovers", later("FailoversView"))],
      [page("/failovers/:id/:name", "Failover", later("FailoverView"))],
    ),
  ],
  Administration: [
    {
      ...section("Validation", ClipboardCheck, [list("validation", "Validation", later("ValidationList"))]),
      isForFull: true,
    },
    section("Updates", RefreshCw, [
      list("update", "Update runs", later("UpdatesList")),
      page("/update-settings", "Options and schedule", later("UpdateSettingsView")),
    ]),
    section("Access", KeyRound, [list("user", "Users", later("UsersList"))], [one("user", later("UsersOne"))]),
    section("Cluster settings", Settings, [
      list("cluster", "Settings", later("ClusterList")),
      list("configuration", "Configuration file", later("BackupList")),
      list("domain", "Active Directory", later("DomainList")),
      list("database", "Database", later("DatabaseList")),
    ]),
  ],
};

export const sections: readonly Section[] = Object.values(sectionGroups).flat();

/** undefined = there is no such page. */
export function pageAt(path: string): { section: Section; page: Page; params: Query } | undefined {
  for (const owner of sections)
    for (const found of [...owner.pages, ...owner.inside]) {
      const params = paramsOf(found.path, path);
      if (params !== null) return { section: owner, page: found, params };
    }
  return undefined;
}
