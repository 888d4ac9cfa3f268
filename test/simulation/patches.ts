export type Patch = readonly [before: string, after: string];

/** The source with a deliberate bug. */
export function patched(text: string, patches: readonly Patch[]): string {
  return patches.reduce((source, [before, after]) => {
    if (source.split(before).length !== 2) throw new Error(`the source must have this exactly once: ${before}`);
    return source.replace(before, () => after);
  }, text);
}
