import { CircleCheck, CircleHelp, CircleMinus, LoaderCircle, OctagonX, TriangleAlert } from "lucide-preact";

/** States as icon, colour and word: each alone is sufficient, for those who cannot see one of them. */

export type Look = "good" | "busy" | "warn" | "bad" | "off" | "unknown";

const ICONS = {
  good: CircleCheck,
  busy: LoaderCircle,
  warn: TriangleAlert,
  bad: OctagonX,
  off: CircleMinus,
  unknown: CircleHelp,
} as const;

const WORDS: Readonly<Record<Look, Readonly<Record<string, string>>>> = {
  good: {
    Online: "Online",
    Up: "Up",
    Active: "Active",
    succeeded: "Succeeded",
    Succeeded: "Updated",
    UpToDate: "Up to date",
    passed: "Passed",
    converged: "Serving",
    default: "Serving (default host)",
  },
  busy: {
    Pending: "In progress",
    OnlinePending: "Starting",
    OfflinePending: "Stopping",
    Initializing: "Starting",
    Joining: "Joining",
    running: "Running",
    converging: "Converging",
  },
  warn: {
    PartialOnline: "Partly online",
    Paused: "Paused",
    Partitioned: "Partitioned",
    Unavailable: "Unavailable",
    Maintenance: "Maintenance",
    Scanned: "Updates available",
    Skipped: "Skipped",
    warning: "Warning",
    draining: "Draining",
    suspended: "Suspended",
  },
  bad: {
    Failed: "Failed",
    failed: "Failed",
    Down: "Down",
    Unreachable: "Unreachable",
    critical: "Critical",
    error: "Error",
    mediaDisconnected: "Disconnected",
    notHeard: "Not responding",
  },
  off: { Offline: "Offline", cancelled: "Cancelled", notApplicable: "Not applicable", stopped: "Stopped" },
  unknown: { notChecked: "Not checked" },
};

interface Mark {
  readonly look: Look;
  readonly word: string;
}

const marks = new Map(
  Object.entries(WORDS).flatMap(([look, words]) =>
    Object.entries(words).map(([state, word]) => [state, { look: look as Look, word }] as const),
  ),
);

export function markOf(state: string): Mark {
  return marks.get(state) ?? { look: "unknown", word: "Unknown" };
}

export function StateIcon({ look }: { readonly look: Look }) {
  const Icon = ICONS[look];
  return <Icon class={`icon ${look}`} aria-hidden="true" />;
}

export function Badge({ look, word }: Mark) {
  return (
    <span class={`state ${look}`}>
      <StateIcon look={look} />
      {word}
    </span>
  );
}

interface Props {
  readonly state: string;
  /** The word is for screen readers only, where the text beside it already shows the state. */
  readonly isBare?: boolean;
}

export function StateMark({ state, isBare = false }: Props) {
  const { look, word } = markOf(state);
  if (!isBare) return <Badge look={look} word={word} />;
  return (
    <span class="bare-state" title={word}>
      <StateIcon look={look} />
      <span class="unseen">{word}</span>
    </span>
  );
}
