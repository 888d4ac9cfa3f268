/** Pieces of nftables text. One statement on each line: a brace after a rule on the same line is a syntax error. */

/** The names of these adapters in quotes, without those that cannot be written so. */
export function quotable(adapters: readonly string[]): string[] {
  return adapters.filter((name) => /^[\w.@+-]{1,15}$/.test(name)).map((name) => `"${name}"`);
}

export function chain(name: string, rules: readonly string[]): string[] {
  return [`chain ${name} {`, ...rules, "}"];
}

/** A chain that the kernel calls. @param priority smaller comes first; connections are looked up at -200 */
export function hook(name: string, priority: number, rules: readonly string[], chainName = name): string[] {
  return [`chain ${chainName} {`, `type filter hook ${name} priority ${priority}; policy accept;`, ...rules, "}"];
}
