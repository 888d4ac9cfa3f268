import { randomBytes } from "node:crypto";
import { contentOf, moveToStore, namesInRoot, placesToSave, readStore } from "../../drivers/containers/found-data.ts";
import { removeFound, ROOT, saveDirectory, storeOnDisk } from "../../drivers/containers/found-data.ts";
import type { FoundDirectory } from "../../drivers/containers/found-data.ts";
import { NodeCopies } from "../../drivers/containers/node-data.ts";
import { unkeptDirectories } from "../../drivers/containers/unkept-data.ts";
import type { WrittenFile } from "../../drivers/containers/unkept-data.ts";
import { mountContainer, realDirectory, writableLayerOf } from "../../drivers/containers/volumes.ts";
import type { FoundMount, VolumeWork } from "../../drivers/containers/volumes.ts";
import { readNodeData, writeNodeData } from "../../model/containers/node-data.ts";
import type { NodeData, NodeDataCopy } from "../../model/containers/node-data.ts";
import { containerList } from "../../model/containers/settings.ts";
import type { ContainerSettings } from "../../model/containers/settings.ts";
import { isAtOrBelow } from "../../model/storage/places.ts";
import { muster } from "../../model/text/quote.ts";
import { reasonOf } from "../../monitor/resource-type.ts";
import type { ResourceContext } from "../../monitor/resource-type.ts";
import { sleepMs } from "../../platform/clock.ts";
import { listDirectory, removeFile, removeTree } from "../../platform/safe-files.ts";
import { provideServiceDirectory, requireDisk } from "../data-directory.ts";

const POLL_MS = 50;

/**
 * Carries what a container has written outside its volumes from each stop to the next start. The role's disk takes it.
 * Without one, or if that is full, it stays on the node, from which the next owner gets it.
 */
export class WrittenData {
  readonly #context: ResourceContext;
  readonly #settings: ContainerSettings;
  readonly #work: VolumeWork;
  readonly #copies: NodeCopies;
  /** The store of this node; null = it has none. */
  #copy: NodeDataCopy | null = null;
  #found: FoundMount[] = [];

  constructor(context: ResourceContext, settings: ContainerSettings, work: VolumeWork) {
    this.#context = context;
    this.#settings = settings;
    this.#work = work;
    this.#copies = new NodeCopies(context.directory);
  }

  /** The paths whose data the loss of this node would take back to an earlier state. */
  get atRisk(): string[] {
    return this.#found.filter(({ path, isOnNode }) => isOnNode || path === ROOT).map(({ path }) => path);
  }

  /** Provides DataDirectory, and what earlier stops have saved. @returns null = the start is given up */
  async open(isOver: () => boolean): Promise<readonly FoundMount[] | null> {
    const context = this.#context;
    const earlier = readNodeData(context.memo);
    if (earlier !== null && !(await this.#receive(earlier, isOver))) return null;
    const onNode = this.#copy === null ? [] : await readStore(this.#copies.pathOf(this.#copy));
    this.#found = onNode.map((one) => ({ ...one, isOnNode: true }));
    const store = this.#settings.dataDirectory === "" ? null : await this.#provideDisk();
    // If both have a path, the disk was full at the last stop.
    for (const one of store === null ? [] : await readStore(store))
      if (!onNode.some(({ path }) => path === one.path)) this.#found.push({ ...one, isOnNode: false });
    for (const one of this.#found.filter(({ path }) => this.#isDisposable(path))) {
      await removeFound(one);
      this.#found = this.#found.filter((other) => other !== one);
    }
    for (const one of store === null ? [] : this.#found.filter(({ isOnNode }) => isOnNode))
      await moveToStore(store!, one, this.#work.run).then(
        (moved) => this.#note(moved, false),
        (error: unknown) => context.log(`${one.path} stays on this node: ${reasonOf(error)}`),
      );
    await this.#record(false);
    return this.#found;
  }

  /** To be called after the exit. @param files those that it has written, and no new volume has taken */
  async save(files: readonly WrittenFile[]): Promise<void> {
    const context = this.#context;
    const directories = unkeptDirectories(files, containerList(context.values, "DisposablePaths"));
    const inRoot = this.#found.find(({ path }) => path === ROOT);
    if (directories.length === 0 && inRoot === undefined) return;
    const { name, run } = this.#work;
    const layer = (await writableLayerOf(name))!;
    const container = { root: await mountContainer(name), layer, image: this.#settings.image };
    // What the start has copied there has kept its time, and so does not count as written.
    const names = [...namesInRoot(files), ...(inRoot === undefined ? [] : await listDirectory(contentOf(inRoot)))];
    for (const path of await placesToSave(container, [...directories, ...(inRoot === undefined ? [] : [ROOT])])) {
      const saveIn = (store: string) => saveDirectory(store, container, path, names, run);
      // Without a lease, another node may have the disk by now.
      const mayUseDisk = this.#settings.dataDirectory !== "" && context.hasLease;
      const isOnNode = this.#found.some((one) => one.path === path && one.isOnNode);
      const onDisk =
        mayUseDisk && !isOnNode
          ? await this.#provideDisk()
              .then(saveIn)
              .catch((error: unknown) => context.log(`its disk cannot take ${path}: ${reasonOf(error)}`))
          : undefined;
      const saved = onDisk ?? (await saveIn(await this.#provideCopy()));
      this.#note(saved, onDisk === undefined);
      context.log(`what it has written to ${path} was saved in ${contentOf(saved)}`);
    }
  }

  /** The last call of a stop. */
  close(): Promise<void> {
    return this.#record(true);
  }

  #note(found: FoundDirectory, isOnNode: boolean): void {
    this.#found = [...this.#found.filter(({ path }) => path !== found.path), { ...found, isOnNode }];
  }

  #isDisposable(path: string): boolean {
    return containerList(this.#context.values, "DisposablePaths").some((one) => isAtOrBelow(path, one));
  }

  /** @returns its store */
  async #provideDisk(): Promise<string> {
    const { dataDirectory, names } = this.#settings;
    await provideDataDirectory(this.#context, dataDirectory);
    return storeOnDisk(await realDirectory(dataDirectory), names[0]);
  }

  /** @returns its store */
  async #provideCopy(): Promise<string> {
    await this.#copies.provide();
    return this.#copies.pathOf((this.#copy ??= { id: randomBytes(8).toString("hex"), version: 1 }));
  }

  /** The service of this node fetches the data (src/service/containers/node-data.ts). @returns false = given up */
  async #receive(earlier: NodeData, isOver: () => boolean): Promise<boolean> {
    const context = this.#context;
    const { nodeName: node, path } = earlier;
    for (; !isOver(); await sleepMs(POLL_MS, context.signal)) {
      const copy = await this.#copies.current(earlier);
      if (copy !== undefined) this.#copy = await this.#copies.advance(copy);
      else if (await this.#copies.isUnavailable(earlier)) {
        await removeFile(this.#copies.unavailableFile(earlier));
        context.warn(`it starts without what it has written to ${path} on ${node}: ${this.#copies.pathOf(earlier)}`);
      } else if (!this.#isDisposable(path)) {
        const waiver = muster`resource set ${context.resource.name} ${`DisposablePaths+=${path}`}`;
        context.stillWaiting(`its data in ${path} have not arrived from ${node}. If they may be lost: ${waiver}`);
        context.progress();
        continue;
      }
      if (this.#copy === null) context.setMemo("");
      return true;
    }
    return false;
  }

  /** Points the next start to the store of this node, or removes that if it has nothing. */
  async #record(isStopped: boolean): Promise<void> {
    const context = this.#context;
    if (this.#copy === null) return;
    const store = this.#copies.pathOf(this.#copy);
    const paths = (await readStore(store)).map(({ path }) => path);
    if (paths.length > 0)
      return context.setMemo(
        writeNodeData({ ...this.#copy, node: context.nodeId, nodeName: context.nodeName, isStopped }, paths),
      );
    await removeTree(store);
    this.#copy = null;
    if (this.#settings.dataDirectory === "") context.setMemo("");
    else await this.#provideDisk();
  }
}

/** Files of the container's root belong to the node's root on the disk, so no other user may reach them. */
export async function provideDataDirectory(context: ResourceContext, dataDirectory: string): Promise<void> {
  await requireDisk(context, dataDirectory);
  await provideServiceDirectory(context, dataDirectory, 0o700);
}
