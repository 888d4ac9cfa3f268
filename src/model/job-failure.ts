/** The failures of a node's job for which the caller has advice of its own. */
export type FailureKind = "exists" | "noDirectory" | "noSpace" | "damaged";

/** A failure whose kind is sent with its message, so that no caller depends on the wording. */
export class JobFailure extends Error {
  readonly kind: FailureKind;

  constructor(kind: FailureKind, message: string, options?: ErrorOptions) {
    super(message, options);
    this.kind = kind;
  }
}
