import { Notice } from "./Notice.tsx";

interface Props {
  readonly of: { readonly refusal: { readonly message: string; readonly next: string } | null };
}

/** A placeholder that shows loading progress or an error. */
export function Waiting({ of: { refusal } }: Props) {
  if (refusal === null) return <p class="quiet">Loading…</p>;
  return (
    <div role="alert">
      <Notice variant="bad">
        {refusal.message} <span class="quiet">{refusal.next}</span>
      </Notice>
    </div>
  );
}
