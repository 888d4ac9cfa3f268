import { pathOf } from "../actions/kinds.ts";
import type { Kind } from "../actions/kinds.ts";

/** The name of an object leads to its page. */
export function Link({ kind, name }: { readonly kind: Kind; readonly name: string | null }) {
  return name === null ? <span class="quiet">none</span> : <a href={pathOf(kind, name)}>{name}</a>;
}

/** Several, with commas. @param none what stands for an empty list */
export function Links({ kind, names, none = "none" }: { kind: Kind; names: readonly string[]; none?: string }) {
  if (names.length === 0) return <span class="quiet">{none}</span>;
  return (
    <>
      {names.map((name, position) => (
        <span key={name}>
          {position > 0 && ", "}
          <Link kind={kind} name={name} />
        </span>
      ))}
    </>
  );
}
