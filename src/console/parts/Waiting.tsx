import { Notice } from "./Notice.tsx";

interface Props {
  readonly of: { readonly refusal: { readonly message: string; readonly next: string } | null };
}

/** What stands where an answer will be: that it is being loaded, or why there is none. */
export function Waiting({ of: { refusal } }: Props) {
  if (refusal === null) return <p class="quiet">Loading…</p>;
  return (
    <div role="alert">
      <Notice look="bad">
        {refusal.message} <span class="quiet">{refusal.next}</span>
      </Notice>
    </div>
  );
}
