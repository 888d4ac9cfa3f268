import { bannedInName } from "./names.ts";
import type { Passage } from "./prose.ts";

/** The words of "Do not write" in docs/style.md that a pattern can find. A space matches any white space. */
const BANNED: readonly (readonly [pattern: string, instead: string])[] = [
  [
    "(?:is|are|was|were|be|been|not|all|stays?|seems?) well(?! (?:below|above|within|under|over|known))|unwell",
    "healthy",
  ],
  ["mend(?:s|ed|ing)?", "fix, repair"],
  [
    "ended|(?<!(?:both|two|the|line|front|back) )ends(?! in\\b)|(?<!line )ending(?! in\\b)",
    "stop, exit, kill, expire, finish",
  ],
  [
    "(?<!end )(?:to|not|cannot|can|could|must|may|will|would|should|never|they|them|it) end(?! in\\b)",
    "stop, exit, kill, expire",
  ],
  ["(?<!(?:the|its|an|one|other) )end (?:it|them|the|an?|all|its|this|that|every|what)", "stop, kill, close, revoke"],
  ["(?<!ceph )tell(?:s|ing)?|told", "report, log, send, notify, distinguish"],
  ["say(?:s|ing)?|said", "report, print, show, state, specify"],
  ["look(?:s|ed|ing)? at", "check, read"],
  ["play(?:s|ed|ing)?", "run, simulate"],
  ["(?:some|no|any|every)body|who(?:m)?ever", "the subject: a client, no node, the caller"],
  ["any more|anew|(?:goes|go|went|going) on(?! hold)", "no longer, again, continues"],
  ["shall", "must, is set to"],
  ["counts more", "takes precedence"],
  ["(?<!server )rooms?", "capacity, space, module"],
  ["doors?", "listener, entry point"],
];

const RULES = BANNED.map(([pattern, instead]) => ({
  pattern: new RegExp(`(?<![\\w./=-])(?:${pattern.replaceAll(" ", "\\s+")})(?![\\w/(=-]|\\.\\w)`, "gi"),
  instead,
}));

/** Names of rules in reasons (`src/model/reasons.ts`). They are stored and sent, so they cannot change. */
const STORED_NAMES = new Set(['"heard by nobody"', '"quarantine ended"']);

export interface BannedWord {
  readonly word: string;
  readonly instead: string;
  /** Offset into the file. */
  readonly at: number;
}

/** Banned words in one passage of a file. Code in backticks is exempt, such as the user `nobody`. */
export function bannedWordsIn(file: string, text: string, { kind, start, end }: Passage): BannedWord[] {
  if (kind === "name" || kind === "property")
    return bannedInName(file, text.slice(start, end), kind === "property").map((one) => ({ ...one, at: start }));
  if (STORED_NAMES.has(text.slice(start, end))) return [];
  const ignored = kind === "message" ? /\\n/g : /`[^`\n]+`|^ *(?:\*|\/\/|#)/gm;
  const prose = text
    .slice(start, end)
    .replace(ignored, (part) => (part.startsWith("`") ? "_" : " ").repeat(part.length));
  return RULES.flatMap(({ pattern, instead }) =>
    [...prose.matchAll(pattern)].map(({ 0: word, index }) => ({
      word: word.replace(/\s+/g, " "),
      instead,
      at: start + index,
    })),
  );
}
