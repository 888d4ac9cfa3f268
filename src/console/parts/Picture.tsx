import type { ComponentChildren } from "preact";
import { hrefOf, place } from "../app/router.ts";

interface Props {
  /** What it shows, for who cannot see it. */
  readonly label: string;
  /** The filter of both. */
  readonly find?: ComponentChildren;
  /** What an address without `?as=` shows; default: the picture. */
  readonly first?: "picture" | "table";
  readonly children: ComponentChildren;
  /** The same as a table, with the same filter. */
  readonly table: ComponentChildren;
}

/** A picture and its twin, at the same address: `?as=table`. */
export function Picture({ label, find, first = "picture", children, table }: Props) {
  const { path, query } = place.value;
  const isTable = (query["as"] ?? first) === "table";
  const hrefAs = (twin: string): string => hrefOf(path, { ...query, as: twin === first ? undefined : twin });
  return (
    <section class="picture" aria-label={label}>
      <header>
        <nav class="twins" aria-label="View">
          <a href={hrefAs("picture")} aria-current={isTable ? undefined : "true"}>
            Picture
          </a>
          <a href={hrefAs("table")} aria-current={isTable ? "true" : undefined}>
            Table
          </a>
        </nav>
        {find}
      </header>
      {isTable ? table : children}
    </section>
  );
}
