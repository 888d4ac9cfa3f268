export interface ErrorDefinition {
  readonly httpStatus: number;
  readonly exitCode: number;
  /** `{name}` is replaced from the details. */
  readonly message: string;
  /** The first step to take, with a command that can be pasted. */
  readonly next: string;
}
