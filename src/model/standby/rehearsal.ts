/** A rehearsal starts copies of another site's roles in an isolated network, checks them, and removes them. */

export interface RehearsedRole {
  readonly role: string;
  readonly hasPassed: boolean;
  /** What was checked, or why it failed, as a clause. */
  readonly text: string;
}
