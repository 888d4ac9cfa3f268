/** The types of containers. The console's first page needs their names, and not the parsers of settings.ts. */

export const CONTAINER = "Container";
export const CONTAINER_NETWORK = "Container Network";
