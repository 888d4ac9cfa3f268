import { versionsOf } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { CannotFollow, readFiles, statOf } from "../../drivers/checkpoints/read.ts";
import type { Sealing } from "../../drivers/checkpoints/sealing.ts";
import type { CheckpointStore, KnownFiles } from "../../drivers/checkpoints/store.ts";
import { writeFiles } from "../../drivers/checkpoints/write.ts";
import type { FileSet } from "../../model/checkpoints.ts";
import { CHECKPOINT_KEPT_MAX, isWithin } from "../../model/checkpoints.ts";
import type { ErrorBody } from "../../model/errors.ts";
import type { Generation, NodeId, ResourceId } from "../../model/identifiers.ts";
import type { CommandOf } from "../../model/inputs.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { muster } from "../../model/text/quote.ts";
import type { Contents } from "../peers/payloads.ts";

export interface ResourceFilesOptions {
  readonly self: { readonly id: NodeId; readonly name: string };
  readonly store: CheckpointStore;
  readonly sealing: Sealing;
  readonly state: () => ClusterState;
  /** Sends it through the log. Resolves when it was stepped here. @returns the refusal */
  readonly record: (command: CommandOf<"checkpoint.record">) => Promise<ErrorBody | null>;
  /** The other nodes in the view. */
  readonly others: () => readonly NodeId[];
  /** Encrypted contents, base64; null = it does not have them, or does not answer. */
  readonly askFor: (node: NodeId, contents: Contents) => Promise<string | null>;
  /** Has a node fetch them from this one. */
  readonly askToKeep: (node: NodeId, contents: Contents) => Promise<boolean>;
  /** The directory of the cluster: nothing in it follows a resource. */
  readonly directory: string;
  /** All nodes are on this machine and have the same files: what is there is always the newest. */
  readonly isShared: boolean;
}

/** "over" = another node has the resource by now, or it no longer has checkpoints. */
export type Saved = "saved" | "same" | "failed" | "over";

const POLL_EVERY_MS = 5_000;

/**
 * The files that follow resources, as one node has them. Their contents do not go through the log, which every node
 * keeps in memory: the log records which contents are the newest, and they are stored encrypted on the disks of all
 * nodes.
 */
export class ResourceFiles {
  readonly #options: ResourceFilesOptions;
  #checkedAtMs = 0;
  #isChecking = false;
  #isVerified = false;

  constructor(options: ResourceFilesOptions) {
    this.#options = options;
  }

  /**
   * Makes the files of this machine the newest before the resource starts here. From now on the reports of former
   * owners are ignored.
   *
   * @returns false when a later owner has them already @throws Error why they cannot be had
   */
  async take({ id, name, checkpoints = [] }: ResourceRecord, generation: Generation): Promise<boolean> {
    const { self, store, sealing, state, record, isShared } = this.#options;
    const row = (): ReturnType<ClusterState["tables"]["checkpoints"]["get"]> => state().tables.checkpoints.get(id);
    const claim = { verb: "checkpoint.record", resource: id, node: self.id, generation } as const;
    if (row()?.generation !== generation) {
      const refusal = await record(claim);
      if (refusal !== null) return refusal.code !== "MUSTER_CHECKPOINT_OUTDATED";
    }
    const { saved = null, holder = null, isRolledBack = false } = row() ?? {};
    if (saved === null || (isShared && !isRolledBack)) return true;
    const known = store.known(id);
    // The resource starts with any local changes that were made since it last ran here.
    if (holder === self.id && known !== undefined && (await isAllThere(checkpoints))) return true;
    const files = await this.#find({ resource: id, digest: saved.digest }, saved.node);
    if (files === null) {
      const by = state().tables.nodes.get(String(saved.node))?.name ?? `node ${saved.node}`;
      throw new Error(
        `no reachable node has the files that ${by} saved last. Start ${by}. To continue with the files as they are ` +
          `here, run: ${muster`resource set ${name} --checkpoints none`}`,
      );
    }
    const kept = await writeFiles(files, {
      paths: checkpoints,
      isKnown: (file) => sealing.hasContent(file, known?.[file.path]),
      now: () => new Date(),
    });
    await store.remember(id, this.#digests(files));
    const restored = { kept: kept.slice(0, CHECKPOINT_KEPT_MAX), digest: saved.digest };
    const refusal = await record({ ...claim, restored });
    return refusal?.code !== "MUSTER_CHECKPOINT_OUTDATED";
  }

  /** Saves the files of a resource that this node has, if they have changed. @returns them as well, to be watched */
  async save(
    { id, checkpoints = [] }: ResourceRecord,
    generation: Generation,
  ): Promise<{ readonly what: Saved; readonly files: FileSet | null }> {
    const { self, store, sealing, state, record, directory } = this.#options;
    const command = { verb: "checkpoint.record", resource: id, node: self.id, generation } as const;
    let files: FileSet | null = null;
    try {
      const own = checkpoints.find((path) => isWithin(path, directory) || isWithin(directory, path));
      if (own !== undefined) throw new CannotFollow(`${own} belongs to Muster itself.`);
      files = await readFiles(checkpoints);
      const digest = sealing.digest(files);
      const before = state().tables.checkpoints.get(id);
      if (before?.saved?.digest === digest && before.holder === self.id && before.problem === null)
        return { what: "same", files };
      const sealed = await sealing.seal(files, digest);
      await store.write(id, digest, sealed);
      await this.#spread({ resource: id, digest });
      const refusal = await record({
        ...command,
        saved: { digest, files: files.files.length, bytes: sealed.length },
      });
      if (refusal?.code === "MUSTER_LIMIT") throw new CannotFollow(`${refusal.message} ${refusal.next}`);
      if (refusal !== null) return { what: "over", files };
      await store.remember(id, this.#digests(files));
      return { what: "saved", files };
    } catch (error) {
      const problem = error instanceof CannotFollow ? error.message : `On ${self.name}: ${(error as Error).message}.`;
      if (state().tables.checkpoints.get(id)?.problem === problem) return { what: "failed", files };
      return { what: (await record({ ...command, problem })) === null ? "failed" : "over", files };
    }
  }

  /** The saved files of a resource; null = it has none, or no reachable node has them. */
  async saved(id: ResourceId): Promise<FileSet | null> {
    const { saved = null } = this.#options.state().tables.checkpoints.get(id) ?? {};
    return saved && this.#find({ resource: id, digest: saved.digest }, saved.node);
  }

  /** Saves files from a backup. No node knows them as its own, so the next start writes them. @throws Error */
  async seed(id: ResourceId, files: FileSet): Promise<void> {
    const { self, store, sealing, state, record } = this.#options;
    const digest = sealing.digest(files);
    if (state().tables.checkpoints.get(id)?.saved?.digest === digest) return;
    const sealed = await sealing.seal(files, digest);
    await store.write(id, digest, sealed);
    await this.#spread({ resource: id, digest });
    const generation = state().tables.checkpoints.get(id)?.generation ?? 0;
    const saved = { digest, files: files.files.length, bytes: sealed.length };
    const refusal = await record({
      verb: "checkpoint.record",
      resource: id,
      node: self.id,
      generation,
      saved,
      isSeed: true,
    });
    if (refusal !== null) throw new Error(refusal.message);
  }

  /** The resource has started with these files and stayed online: a rollback prefers their version. */
  async noteWorked({ id }: ResourceRecord, generation: Generation, files: FileSet): Promise<void> {
    const { self, sealing, state, record } = this.#options;
    const worked = sealing.digest(files);
    const version = versionsOf(state().tables.checkpoints.get(id)).find(({ digest }) => digest === worked);
    if (version === undefined || version.hasWorked === true) return;
    await record({ verb: "checkpoint.record", resource: id, node: self.id, generation, worked });
  }

  #digests({ files }: FileSet): KnownFiles {
    return Object.fromEntries(files.map((file) => [file.path, this.#options.sealing.digestOfContent(file)]));
  }

  /**
   * Files on only one node are lost with it, so a second node must have them before they count. The remaining nodes are
   * not awaited, because one may be failing. They finish later, or fetch the files when they need them.
   */
  async #spread(contents: Contents): Promise<void> {
    const { self, others, askToKeep } = this.#options;
    const there = others();
    if (there.length === 0) return;
    const keeping = there.map(async (node) => {
      if (!(await askToKeep(node, contents))) throw new Error("it does not have them");
    });
    await Promise.any(keeping).catch(() => {
      throw new CannotFollow(`Only ${self.name} has the saved files: no other node could store a copy.`);
    });
  }

  /** Reads from this node's disk, or from another node, trying first the one that saved them. */
  async #find(contents: Contents, savedBy: NodeId): Promise<FileSet | null> {
    const { store, sealing, others, askFor } = this.#options;
    const own = await store.read(contents.resource, contents.digest);
    const found = own === null ? null : await sealing.open(own, contents.digest);
    if (found !== null) return found;
    for (const node of others().toSorted((one, other) => Number(other === savedBy) - Number(one === savedBy))) {
      const text = await askFor(node, contents);
      const files = text === null ? null : await sealing.open(Buffer.from(text, "base64"), contents.digest);
      if (files !== null) return files;
    }
    return null;
  }

  /** Another node asks for contents. */
  async give({ resource, digest }: Contents): Promise<string | null> {
    return (await this.#options.store.read(String(resource), String(digest)))?.toString("base64") ?? null;
  }

  /** Fetches contents from another node, and keeps them. @returns whether this node has them */
  async keep(contents: Contents, from: NodeId): Promise<boolean> {
    return (await this.#options.store.read(contents.resource, contents.digest)) !== null || this.#fetch(contents, from);
  }

  async #fetch({ resource, digest }: Contents, from: NodeId): Promise<boolean> {
    const { store, sealing, askFor } = this.#options;
    const text = await askFor(from, { resource, digest });
    const sealed = text === null ? null : sealing.reseal(Buffer.from(text, "base64"), digest);
    if (sealed !== null) await store.write(resource, digest, sealed);
    return sealed !== null;
  }

  async #fetchFromAny(contents: Contents): Promise<boolean> {
    for (const node of this.#options.others()) if (await this.#fetch(contents, node)) return true;
    return false;
  }

  /**
   * Encrypts this node's copies with the present key, and fetches damaged ones again.
   *
   * @throws the error of the disk
   */
  async verify(): Promise<void> {
    const { store, sealing } = this.#options;
    let isWhole = true;
    const all = [...this.#needed()].flatMap(([resource, digests]) => digests.map((digest) => ({ resource, digest })));
    for (const { resource, digest } of all) {
      const own = await store.read(resource, digest);
      if (own === null) continue;
      const sealed = sealing.reseal(own, digest);
      if (sealed === null) isWhole = (await this.#fetchFromAny({ resource, digest })) && isWhole;
      else if (sealed !== own) await store.write(resource, digest, sealed);
    }
    this.#isVerified = isWhole;
  }

  /** To be called now and then while there is a view: fetches what this node lacks, and forgets unused versions. */
  tick(nowMs: number): void {
    if (this.#isChecking || nowMs - this.#checkedAtMs < POLL_EVERY_MS) return;
    this.#checkedAtMs = nowMs;
    this.#isChecking = true;
    this.#check()
      .catch(() => undefined)
      .finally(() => (this.#isChecking = false));
  }

  async #check(): Promise<void> {
    for (const [resource, digest] of await this.#options.store.tidy(this.#needed()))
      await this.#fetchFromAny({ resource, digest });
    if (!this.#isVerified) await this.verify();
  }

  /** The digests of all versions, newest first, by resource. */
  #needed(): ReadonlyMap<ResourceId, readonly string[]> {
    const { checkpoints } = this.#options.state().tables;
    const all = checkpoints
      .keys()
      .map((id) => [id, versionsOf(checkpoints.get(id)).map(({ digest }) => digest)] as const);
    return new Map(all.filter(([, digests]) => digests.length > 0));
  }
}

async function isAllThere(paths: readonly string[]): Promise<boolean> {
  return (await Promise.all(paths.map(statOf))).every((found) => found !== null);
}
