import { ErrorSchema, ref } from "./schemas.ts";

/** Schemas of every answer that is not the good one. */
export const failures = { "4xx": ref(ErrorSchema), "5xx": ref(ErrorSchema) } as const;
