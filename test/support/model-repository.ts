import type { SnapshotEntry } from "../../src/drivers/backups/repository.ts";
import type { CatalogueEntry, ResticSnapshot } from "../../src/model/backups/catalogue.ts";
import { manifestTags, partTags, readCatalogue } from "../../src/model/backups/catalogue.ts";
import type { StoredBackup } from "../../src/model/backups/records.ts";

export const FIGURES = { consistency: "crash", sizeBytes: 9, addedBytes: 1, note: "" } as const;

/** A repository in memory, whose backups have one disk each. */
export class ModelRepository {
  readonly target = { bandwidth: 0 };
  repositoryId = "first";
  all: ResticSnapshot[] = [];
  prunes = 0;
  checks = 0;
  /** The ids of the backups whose disk was measured. */
  readonly measured: string[] = [];
  /** The ids of the backups whose disk is too short. */
  readonly short = new Set<string>();
  /** The resources in the manifests, by the ids of the backups. */
  readonly resources = new Map<string, object>();
  #count = 0;

  /** @returns the ids of the snapshots */
  add(given: Pick<StoredBackup, "id" | "atWallMs"> & Partial<StoredBackup>): string[] {
    const backup = { clusterId: "test", job: "nightly", role: "db", ...FIGURES, ...given };
    const added = [partTags(backup, 0), manifestTags(backup, 1)].map((tags) => ({
      id: `${given.id} ${this.#count++}.`,
      tags,
    }));
    this.all.push(...added);
    return added.map(({ id }) => id);
  }

  lose(backup: string): void {
    this.all = this.all.filter(({ id }) => !id.startsWith(backup));
  }

  get ids(): string[] {
    return readCatalogue("nas", this.all).map(({ id }) => id);
  }

  id = async () => this.repositoryId;
  snapshots = async () => this.all;
  catalogue = async () => readCatalogue("nas", this.all);
  forget = async (ids: readonly string[]) => {
    const gone = new Set(ids);
    this.all = this.all.filter(({ id }) => !gone.has(id));
  };
  prune = (ids: readonly string[]) => (this.prunes++, this.forget(ids));
  restic = async ([command]: readonly string[]) => {
    if (command === "check") this.checks++;
    return "";
  };
  hasVersion = async () => true;
  manifest = async ({ id }: CatalogueEntry) => ({
    parts: [{ kind: "disk", name: "disk0.raw", sizeBytes: FIGURES.sizeBytes }],
    role: { document: { resources: this.resources.get(id) ?? {} } },
  });
  manifestIfSound = this.manifest;
  async list(snapshot: string, onEntry: (entry: SnapshotEntry) => void): Promise<void> {
    this.measured.push(snapshot.slice(0, 8));
    const sizeBytes = this.short.has(snapshot.slice(0, 8)) ? 1 : FIGURES.sizeBytes;
    onEntry({ path: "/disk0.raw", type: "file", sizeBytes, modifiedAtWallMs: 0, time: "" });
  }
}
