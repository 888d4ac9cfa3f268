export interface Tab {
  readonly title: string;
  readonly href: string;
  readonly isCurrent: boolean;
}

interface Props {
  /** For screen readers. */
  readonly name: string;
  readonly tabs: readonly Tab[];
  /** Small ones, for a choice within a page. */
  readonly isSegmented?: boolean;
}

/** Tabs are links, so each has an address. */
export function Tabs({ name, tabs, isSegmented = false }: Props) {
  return (
    <nav class={isSegmented ? "segments" : "tabs"} aria-label={name}>
      {tabs.map(({ title, href, isCurrent }) => (
        <a key={href} href={href} aria-current={isCurrent ? "page" : undefined}>
          {title}
        </a>
      ))}
    </nav>
  );
}
