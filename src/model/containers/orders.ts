/** The jobs of containers that one node does for another (src/service/peers/jobs.ts). */
export interface ContainerOrders {
  /** Fetches those of these pinned images that the node lacks. */
  fetch(order: { readonly images: readonly string[] }): null;
  /** Creates a directory on the role's disk from files of another node. @returns false = it exists already */
  unpack(order: UnpackOrder): boolean;
  /** Removes the copies of read-only mounts, except these. */
  prune(order: { readonly dataDirectory: string; readonly kept: readonly string[] }): null;
  /** Searches a running container for data outside its volumes. @returns their directory; "" = there are none */
  findUnkept(order: { readonly name: string; readonly ignored: readonly string[] }): string;
}

export interface UnpackOrder {
  /** The node that has the files, and the id under which it offers them. */
  readonly node: string;
  readonly archive: string;
  readonly dataDirectory: string;
  /** The name of the new directory. */
  readonly source: string;
}
