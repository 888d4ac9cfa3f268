/** Faults of release 0.5.0, as patches of the sources. The sequences must find each, by the harm that it does. */

export interface Bug {
  readonly harm: RegExp;
  /** By the path in src/. */
  readonly patches: Readonly<Record<string, readonly [before: string, after: string]>>;
}

export const BUGS: Readonly<Record<string, Bug>> = {
  /** A disk that the guest no longer has returns to its old path, and nothing checks whose that is now. */
  "old-path": {
    harm: /other bytes/,
    patches: {
      "core/backups/guest-hardware.ts": ["if (!isSaved) return disk;", "if (isSame) return disk;"],
      "api/procedures/backups/replacing.ts": ["requireOwnership(work.state, role,", "void (role,"],
      "api/procedures/vms/checks.ts": ["hardware === null ||", "true ||"],
      "api/procedures/backups/exchange.ts": ["newDisksOf(planned),", "[],"],
    },
  },
  /** `restore --all --backup ID` gives each role its newest backup. */
  "newest-for-all": {
    harm: /roles of c have other bytes/,
    patches: { "core/backups/run-choice.ts": ["history.find(isOfRun) ??", "history.at(-1) ??"] },
  },
  /** Not of that release: a chain continues the newest backup in the target, as restic's own choice would. */
  "newest-parent": {
    harm: /other bytes/,
    patches: {
      "core/backups/chains.ts": [
        "resticId: snapshots[one.part]!",
        "resticId: state.tables.backupRecords.keys().map((key) => state.tables.backupRecords.get(key)!)" +
          ".filter(({ role }) => role).sort((a, b) => b.atWallMs - a.atWallMs)[0]!.snapshots[0]!",
      ],
    },
  },
  /** A verification checks only what is there. */
  "no-record": {
    harm: /lost backup is not reported|removed too early/,
    patches: { "core/backups/inventory.ts": ["const lost = recorded.filter(", "const lost = [].filter("] },
  },
  /** A role's backups are those with its name. */
  "history-by-name": {
    harm: /is no backup of role|without a backup has succeeded|other bytes/,
    patches: {
      "core/backups/choice.ts": [
        "({ roleId }) => roleId === lastingIdOf(state, role)",
        "(one) => one.role === role.name",
      ],
    },
  },
  /** An id is enough if no role has the name in that backup. */
  "unnamed-source": {
    harm: /not named has succeeded/,
    patches: {
      "core/backups/choice.ts": [
        "if (hasName(allowed[0]!, source))",
        "if (hasName(allowed[0]!, source) || !roleNamed(state, role))",
      ],
    },
  },
};
