/** The words that identifiers and file names must not contain (docs/style.md, "Names"). */

const BANNED: readonly (readonly [pattern: string, instead: string])[] = [
  ["machines?", "vm, host, stateMachine"],
  ["words", "description, args, choices"],
  ["talks?|tells?|telling|teller|told|says?|said", "print, report, send, notify, message, output"],
  ["looks?|looked|looking|outlook", "check, poll, variant"],
  ["ways?", "options, direction, route"],
  ["wish|wishes|wished", "input, request, preference"],
  ["questions?", "query, request"],
  ["life", "incarnation, lifecycle"],
  ["mends?|mended", "repair"],
  ["anew", "again"],
  ["(?:no|any)body", "the subject: noHost, anyNode"],
  ["play|played", "run, simulate"],
  ["company", "companions"],
  ["thrift", "streaming"],
  ["amiss|worry|worries", "problem, concern"],
  ["well", "healthy"],
];
const RULES = BANNED.map(([pattern, instead]) => ({ pattern: new RegExp(`\\b(?:${pattern})\\b`), instead }));

/** Established terms: of Windows, QEMU, systemd, JavaScript and computer science, and the user `nobody`. */
const TERMS =
  /\b(?:(?:virtual|state) machines?|machine (?:types?|id)|looks alive|look\w* up|stop words|well formed)\b|^nobody$/g;

/** These are allowed as properties only. A variable that holds one gets a name of its own. */
const PROPERTIES = new Set([
  // Stored in records and files, or sent between nodes, to monitors or to clients.
  ..."machine machines keepMachines keepsMachines machineLock unfilteredMachines isOnOneMachine".split(" "),
  ..."words says well isWell lookAtMs MUSTER_NO_MACHINE MUSTER_MACHINE_REFUSED".split(" "),
  // Shared with the core of the previous release.
  "lookedAtMs",
  // The heading of a column in `muster vm list`.
  "MACHINE",
  // Named by Node.js, Samba, our Prometheus rules and the language of stories.
  ..."question remote_machine MusterNotWell mend".split(" "),
]);

/** Files in which a banned word has its ordinary meaning, or is defined elsewhere. */
const EXEMPT: readonly (readonly [files: RegExp, words: RegExp])[] = [
  // The words of a shell, and those of this check.
  [
    /\/(?:(?:text|parsing)\/command-line|cli\/commands\/completion)\.ts|^scripts\/(?:check-)?words|\/words\.test/,
    /words/,
  ],
  // 32-bit words.
  [/\/corosync\/(?:shared|thread|(?:broken-)?worker)\.ts|\/(?:nlb\/filter\/delivery|file-servers\/probes)/, /words/],
  // The macros of the Promela models.
  [/^test\/models\/runs\.ts/, /says|told|life/],
];

export interface BannedName {
  readonly word: string;
  readonly instead: string;
}

/** The banned words in an identifier or a path, in any case style. `file` is relative to the repository. */
export function bannedInName(file: string, name: string, isProperty = false): BannedName[] {
  if (isProperty && PROPERTIES.has(name)) return [];
  return matchesOf(name).filter(({ word }) => !EXEMPT.some(([files, words]) => files.test(file) && words.test(word)));
}

/** Most names occur many times. */
const cache = new Map<string, readonly BannedName[]>();

function matchesOf(name: string): readonly BannedName[] {
  if (!cache.has(name)) {
    const parts = name.match(/[A-Z]+(?![a-z])|[A-Z]?[a-z]+/g) ?? [];
    const phrase = parts.join(" ").toLowerCase().replace(TERMS, "");
    const found = RULES.flatMap(
      ({ pattern, instead }) => pattern.exec(phrase)?.map((word) => ({ word, instead })) ?? [],
    );
    cache.set(name, found);
  }
  return cache.get(name)!;
}
