/** A cluster that runs PostgreSQL on the disk. */
export interface Contender {
  readonly name: string;
  /** Waits until all nodes are up and the database is online. @returns its node */
  settledOwner(): Promise<string>;
  /** After the host was powered on. */
  startNode(name: string): Promise<void>;
}
