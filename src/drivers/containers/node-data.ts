import { copiesAmongNames, nameOfCopy } from "../../model/containers/node-data.ts";
import type { NodeDataCopy } from "../../model/containers/node-data.ts";
import { createFile, exists, listDirectory, makeDirectory, moveEntry } from "../../platform/safe-files.ts";
import { removeTree, syncDirectory } from "../../platform/safe-files.ts";

/** This node's copies of what containers have written outside their volumes, and no disk has taken. */
export class NodeCopies {
  /** Only root can enter it. */
  readonly directory: string;

  /** @param stateDirectory of the node */
  constructor(stateDirectory: string) {
    this.directory = `${stateDirectory}/container-data`;
  }

  pathOf(copy: NodeDataCopy): string {
    return `${this.directory}/${nameOfCopy(copy)}`;
  }

  /** The copy that is at least as new as this one; undefined = the node has none. */
  async current(wanted: NodeDataCopy): Promise<NodeDataCopy | undefined> {
    return (await this.#all(wanted)).find(({ version }) => version >= wanted.version);
  }

  /** Gives a copy the next version, before a container writes to it. */
  async advance(copy: NodeDataCopy): Promise<NodeDataCopy> {
    const next = { id: copy.id, version: copy.version + 1 };
    await moveEntry(this.pathOf(copy), this.pathOf(next));
    await syncDirectory(this.directory);
    return next;
  }

  async removeOlder(than: NodeDataCopy): Promise<void> {
    for (const copy of await this.#all(than)) if (copy.version < than.version) await removeTree(this.pathOf(copy));
  }

  provide(): Promise<void> {
    return makeDirectory(this.directory, { mode: 0o700 });
  }

  /** The service notes for the monitor that a start must do without these data. */
  async noteUnavailable(copy: NodeDataCopy): Promise<void> {
    await this.provide();
    if (!(await this.isUnavailable(copy))) await createFile(this.unavailableFile(copy), "");
  }

  isUnavailable(copy: NodeDataCopy): Promise<boolean> {
    return exists(this.unavailableFile(copy));
  }

  unavailableFile(copy: NodeDataCopy): string {
    return `${this.pathOf(copy)}.unavailable`;
  }

  async #all(copy: NodeDataCopy): Promise<NodeDataCopy[]> {
    return (await exists(this.directory)) ? copiesAmongNames(await listDirectory(this.directory), copy) : [];
  }
}
