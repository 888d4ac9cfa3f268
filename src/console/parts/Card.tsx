import type { ComponentChildren } from "preact";

interface Props {
  readonly title: string;
  /** Links or buttons beside the title. */
  readonly tools?: ComponentChildren;
  readonly children: ComponentChildren;
}

/** A titled part of a page. */
export function Card({ title, tools, children }: Props) {
  return (
    <section class="card">
      <div class="card-head">
        <h2>{title}</h2>
        {tools}
      </div>
      {children}
    </section>
  );
}

/** A name and its value. Rows without a value are left out. */
export type Fact = readonly [name: string, value: ComponentChildren];

export function Facts({ of }: { readonly of: readonly Fact[] }) {
  const shown = of.filter(([, value]) => value !== null && value !== undefined && value !== "" && value !== false);
  return (
    <dl class="pairs">
      {shown.map(([name, value], position) => (
        <div key={`${name} ${position}`}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** Sentences, one below the other. */
export function Sentences({ of }: { readonly of: readonly string[] }) {
  if (of.length === 0) return null;
  return (
    <ul class="facts">
      {of.map((text) => (
        <li key={text}>{text}</li>
      ))}
    </ul>
  );
}
