import { parseSync, Visitor } from "oxc-parser";
import type { Span } from "oxc-parser";

/** The lint rule that makes general code ask for a trait of a resource type, and not for its name. */

interface Feature {
  readonly types: readonly string[];
  /** The constants that hold these names, and the functions that only compare with them. */
  readonly aliases?: string;
  /** Parts of the paths of the feature's own files, separated by spaces. Only these may know its types. */
  readonly owners?: string;
}

/** The keys `image`, `compose` and `replicas` of a file, and its section `vms`, each stand for a type. */
const ROLE_KEYS = "/cluster-file/roles.ts";
/** The checks that single types add before a command enters the log. */
const TYPE_CHECKS = "/admission/type-checks.ts";

export const FEATURES: readonly Feature[] = [
  {
    types: ["Container", "Container Network"],
    aliases: "CONTAINER CONTAINER_NETWORK isFormerContainer",
    owners: `containers.ts /containers/ ${ROLE_KEYS} /cluster-file/role- ${TYPE_CHECKS}`,
  },
  {
    types: ["File Server", "Scale-Out File Server"],
    aliases: "FILE_SERVER SCALE_OUT_FILE_SERVER isFileServer",
    owners: `/file-servers /shares.ts /scale-out.ts /cluster-file/servers.ts ${TYPE_CHECKS}`,
  },
  {
    types: ["iSCSI Target Server"],
    aliases: "ISCSI_TARGET_SERVER",
    owners: `/iscsi.ts /cluster-file/servers.ts ${TYPE_CHECKS}`,
  },
  { types: ["Physical Disk"], aliases: "PHYSICAL_DISK", owners: `/disks.ts ${TYPE_CHECKS}` },
  {
    types: ["PostgreSQL Primary", "PostgreSQL Server", "PostgreSQL Switchover"],
    aliases: "POSTGRESQL_PRIMARY POSTGRESQL_SERVER POSTGRESQL_SWITCHOVER",
    owners: `/replicas ${ROLE_KEYS}`,
  },
  {
    types: ["Virtual Machine"],
    aliases: "VIRTUAL_MACHINE isVm",
    owners: `/vms /vm- /migrations.ts /roles/disk-move.ts /checks/load-watch.ts ${ROLE_KEYS}`,
  },
  {
    types: ["Volume Access", "Volume Server"],
    aliases: "VOLUME_ACCESS VOLUME_SERVER",
    owners: `/volumes /volume- ${TYPE_CHECKS}`,
  },
  { types: ["Generic Service"], owners: "/checks/unit-watch.ts" },
  { types: ["Generic Application", "Generic Script", "IP Address", "IPv6 Address", "Network Name", "Scheduled Task"] },
];

const GUARDED = /^src\/(core|consensus|monitor|service)\//;

/** The problems of one file. Creating a resource (`type: NAME`) and naming a type in a message are not tests. */
export function typeNameProblems(file: string, source: string): string[] {
  if (!GUARDED.test(file)) return [];
  const foreign = FEATURES.filter(({ owners }) => !owners?.split(" ").some((part) => file.includes(part)));
  const types = foreign.flatMap((one) => one.types);
  const aliases = foreign.flatMap((one) => one.aliases?.split(" ") ?? []);
  const allowed = new Set<number>();
  const found = new Map<number, string>();
  const refuse = ({ start, end }: Span): void => {
    if (!allowed.has(start)) found.set(start, source.slice(start, end));
  };
  const imported = new Set<string>();
  // A node is visited before those inside it.
  new Visitor({
    ImportSpecifier({ imported: name, local }) {
      if (name.type === "Identifier" && aliases.includes(name.name)) imported.add(local.name);
      allowed.add(name.start).add(local.start);
    },
    Property({ key, value }) {
      if (key.type === "Identifier" && key.name === "type" && isPlain(value)) allowed.add(value.start);
    },
    TemplateLiteral({ expressions }) {
      for (const one of expressions.filter(isPlain)) allowed.add(one.start);
    },
    Identifier(node) {
      if (imported.has(node.name)) refuse(node);
    },
    Literal(node) {
      const { value } = node;
      if (types.some((type) => (value instanceof RegExp ? isPatternFor(value, type) : value === type))) refuse(node);
    },
    CallExpression({ callee, arguments: [first] }) {
      const isOnType = /\btype\??\.(startsWith|endsWith|includes)$/.test(source.slice(callee.start, callee.end));
      if (isOnType && first?.type === "Literal" && types.some((type) => type.includes(String(first.value))))
        refuse(first);
    },
  }).visit(parseSync(file, source).program);
  return [...found].map(
    ([start, text]) =>
      `${file}:${source.slice(0, start).split("\n").length}: ${text} tests the name of a resource type. ` +
      "Use a trait (src/model/resource-traits.ts)",
  );
}

function isPlain({ type }: { readonly type: string }): boolean {
  return type === "Identifier" || type === "Literal";
}

/** A general pattern, such as that of any name, matches the type too, but does not spell it. */
function isPatternFor(pattern: RegExp, type: string): boolean {
  return type.search(pattern) >= 0 && type.split(" ").some((part) => pattern.source.includes(part));
}
