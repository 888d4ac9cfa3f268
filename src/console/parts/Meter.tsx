interface Props {
  readonly name: string;
  /** From 0 to 1; null = not known. */
  readonly fraction: number | null;
  /** Beside the bar; default: the percentage. */
  readonly text?: string;
  /** A full bar is no warning. */
  readonly isProgress?: boolean;
}

const WARN_FROM = 0.8;
const BAD_FROM = 0.92;

/** How much of something is used or done. */
export function Meter({ name, fraction, text, isProgress = false }: Props) {
  if (fraction === null) return <span class="quiet">{text ?? "–"}</span>;
  const percent = Math.round(100 * Math.min(1, fraction));
  const variant = isProgress || fraction < WARN_FROM ? "" : fraction < BAD_FROM ? "warn" : "bad";
  return (
    <span class={`meter ${variant}`}>
      <progress max={100} value={percent} aria-label={name} />
      {text ?? `${percent} %`}
    </span>
  );
}

/** null if one of them is not known. */
export function shareOf(part: number | null | undefined, whole: number | null | undefined): number | null {
  return part == null || !whole ? null : part / whole;
}
