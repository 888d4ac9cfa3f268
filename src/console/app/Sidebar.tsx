import { computed } from "@preact/signals";
import { BookOpen } from "lucide-preact";
import type { SessionView } from "../../model/logins/session.ts";
import { connection, nodes, overview, roles } from "../data/live.ts";
import { verdict } from "../data/verdict.ts";
import { sectionGroups } from "../pages/index.ts";
import { StateIcon } from "../parts/StateMark.tsx";
import { Brand } from "./Brand.tsx";
import type { Section } from "./page.ts";

const HEALTH = {
  broken: ["bad", "Needs attention"],
  degraded: ["warn", "Node down"],
  atRisk: ["warn", "At risk"],
  checking: ["busy", "Checking"],
  well: ["good", "Healthy"],
  unknown: ["unknown", "Unknown"],
} as const;

/** These change rarely, so the sidebar is not drawn again with every change of a role. */
const level = computed(() => (connection.value.kind === "live" && verdict.value) || "unknown");
const clusterName = computed(() => overview.value?.cluster.name);
const failures: Readonly<Record<string, { readonly value: number }>> = {
  Roles: computed(() => roles.value.filter(({ state }) => state === "Failed").length),
  Nodes: computed(() => nodes.value.filter(({ state }) => state === "Down").length),
};

interface Props {
  readonly who: SessionView;
  readonly current: Section | undefined;
  /** On a phone, it is hidden until it is opened. */
  readonly isOpen: boolean;
}

export function Sidebar({ who, current, isOpen }: Props) {
  const [variant, word] = HEALTH[level.value];
  const isOffered = (section: Section): boolean =>
    (section.isForFull !== true || who.access === "Full") &&
    (section.isForBalancing !== true || who.isBalancing !== false || section === current);
  return (
    <nav id="sidebar" class={isOpen ? "sidebar open" : "sidebar"} aria-label="Sections">
      <Brand />
      <div class="cluster">
        <strong>{clusterName.value ?? who.cluster}</strong>
        <span>
          <StateIcon variant={variant} /> {word}
        </span>
      </div>
      {Object.entries(sectionGroups).map(([group, own]) => (
        <div key={group}>
          {group !== "" && <p class="group">{group}</p>}
          {own.filter(isOffered).map((section) => (
            <Entry key={section.title} section={section} isCurrent={section === current} />
          ))}
        </div>
      ))}
      <a href="/docs/" target="_blank" rel="noreferrer">
        <BookOpen aria-hidden="true" />
        Documentation
      </a>
    </nav>
  );
}

function Entry({ section: { title, icon: Icon, pages }, isCurrent }: { section: Section; isCurrent: boolean }) {
  const count = failures[title]?.value ?? 0;
  return (
    <a href={pages[0]!.path} aria-current={isCurrent ? "page" : undefined}>
      <Icon aria-hidden="true" />
      {title}
      {count > 0 && (
        <span class="count">
          {count}
          <span class="unseen"> failed</span>
        </span>
      )}
    </a>
  );
}
