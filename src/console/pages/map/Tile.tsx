import type { OverviewNode } from "../../../model/overview.ts";
import { fromCluster } from "../../data/clock.ts";
import { Age } from "../../parts/Age.tsx";
import { isFound } from "../../parts/Find.tsx";
import { markOf, StateMark } from "../../parts/StateMark.tsx";
import { unlessUnchanged } from "../../parts/unchanged.tsx";
import { crowdsOf, isAlike } from "./crowds.ts";
import type { Placed } from "./places.ts";

interface Props {
  /** null = what is on no node. */
  readonly node: OverviewNode | null;
  readonly roles: readonly Placed[];
  readonly find: string;
  /** Few roles are shown with their names. */
  readonly hasNames: boolean;
  readonly isOut: boolean;
  readonly onPull: (node: string) => void;
}

/** A node with a square for each of its roles. */
export const Tile = unlessUnchanged(({ node, roles, find, hasNames, isOut, onPull }: Props) => {
  const found =
    find === "" ? roles : roles.filter(({ role }) => isFound([role.name, role.state, role.node, role.reason], find));
  const crowds = hasNames ? [] : crowdsOf(found);
  const shown = found.filter((one) => !crowds.some((crowd) => isAlike(crowd, one)));
  const count = `${roles.length} ${roles.length === 1 ? "role" : "roles"}`;
  return (
    <section class={isOut ? "tile out" : "tile"} aria-label={node?.name ?? "No owner"}>
      <header>
        {node === null ? (
          <strong>No owner</strong>
        ) : (
          <>
            <StateMark state={isOut ? "Down" : node.state} isBare />
            <a href={`/nodes/${encodeURIComponent(node.name)}`}>{node.name}</a>
          </>
        )}
        <span class="quiet">{count}</span>
        {node !== null && node.state !== "Down" && (
          <button type="button" class="small" aria-pressed={isOut} onClick={() => onPull(node.name)}>
            {isOut ? "Put back" : "Pull out"}
            <span class="unseen"> {node.name}</span>
          </button>
        )}
      </header>
      <ul class={hasNames ? "squares named" : "squares"}>
        {crowds.map(({ state, isMoved, size }) => (
          <li key={`${state} ${isMoved}`} class="crowd">
            {size} × <StateMark state={state} />
            {isMoved && " would move here"}
          </li>
        ))}
        {shown.map((one) => (
          <Square key={one.role.id} {...one} hasNames={hasNames} />
        ))}
      </ul>
    </section>
  );
});

const Square = unlessUnchanged(({ role, state, isMoved, hasNames }: Placed & Pick<Props, "hasNames">) => {
  const { look, letter, word } = markOf(state);
  const href = `/roles/${encodeURIComponent(role.name)}`;
  return (
    <li>
      {hasNames ? (
        <a href={href} class={isMoved ? "moved" : ""} title={`${role.name}: ${word}`}>
          <span class={`mark ${look}`} aria-hidden="true">
            {letter}
          </span>
          <span>{role.name}</span>
          <span class="unseen">
            , {word}
            {isMoved && ", would move here"}
          </span>
          <Age atMs={fromCluster(role.sinceMs)} isLength />
        </a>
      ) : (
        // One element for each: of thousands, the browser draws nothing else. Nobody steps through them with the
        // keyboard, because the table has the same links, and a filter.
        <a
          href={href}
          class={`mark ${look}${isMoved ? " moved" : ""}`}
          title={`${role.name}: ${word}`}
          aria-label={`${role.name}, ${word}${isMoved ? ", would move here" : ""}`}
          tabIndex={-1}
        >
          {letter}
        </a>
      )}
    </li>
  );
});
