import type { ComponentChildren } from "preact";
import { hrefOf, place } from "../app/router.ts";

interface Props {
  /** What it shows, for who cannot see it. */
  readonly label: string;
  /** The filter of both. */
  readonly find: ComponentChildren;
  readonly children: ComponentChildren;
  /** The same as a table, with the same filter. */
  readonly table: ComponentChildren;
}

/** A picture and its twin, at the same address: `?as=table`. */
export function Picture({ label, find, children, table }: Props) {
  const { path, query } = place.value;
  const isTable = query["as"] === "table";
  return (
    <section class="picture" aria-label={label}>
      <header>
        <nav class="twins" aria-label="View">
          <a href={hrefOf(path, { ...query, as: undefined })} aria-current={isTable ? undefined : "true"}>
            Picture
          </a>
          <a href={hrefOf(path, { ...query, as: "table" })} aria-current={isTable ? "true" : undefined}>
            Table
          </a>
        </nav>
        {find}
      </header>
      {isTable ? table : children}
    </section>
  );
}
