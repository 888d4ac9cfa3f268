import { notice } from "../data/notices.ts";

/** The element is always there, so that screen readers announce what appears in it. */
export function Toast() {
  const shown = notice.value;
  return (
    <output class={shown?.isFailure === true ? "toast failure" : "toast"}>
      {shown?.text}
      {shown?.isFailure === true && (
        <button type="button" class="small" onClick={() => (notice.value = null)}>
          Dismiss
        </button>
      )}
    </output>
  );
}
