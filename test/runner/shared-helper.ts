/** The state of a helper that two test files import. */
export const users: string[] = [];
