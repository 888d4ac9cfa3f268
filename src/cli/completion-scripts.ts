/**
 * Tab completion scripts. Each passes the words so far to `muster complete`, the last one as far as it is typed, and
 * takes a line for each word that fits.
 */

const BASH = `# muster completion for bash
_muster() {
  local word typed="\${COMP_LINE:0:COMP_POINT}"
  COMPREPLY=()
  while IFS= read -r word; do
    COMPREPLY+=("$word")
  done < <(muster complete --bash "$typed" 2>/dev/null)
  [[ \${#COMPREPLY[@]} -eq 1 && \${COMPREPLY[0]} == *= ]] && compopt -o nospace
}
complete -F _muster muster
`;

// Not for ShellCheck, which knows neither zsh nor fish.
const ZSH = `#compdef muster
# muster completion for zsh
_muster() {
  local -a found
  found=("\${(@f)$(muster complete -- "\${(@Q)words[2,CURRENT-1]}" "\${(Q)PREFIX}" 2>/dev/null)}")
  found=(\${found:#})
  compadd -S '' -- \${(M)found:#*=}
  compadd -- \${found:#*=}
}
if [ "$funcstack[1]" = "_muster" ]; then _muster "$@"; else compdef _muster muster; fi
`;

// Not for ShellCheck.
const FISH = `# muster completion for fish
function __muster_complete
  set -l words (commandline -opc)
  set -e words[1]
  muster complete -- (string unescape -- $words) (string unescape -- (commandline -ct)) 2>/dev/null
end
complete -c muster -f -a '(__muster_complete)'
`;

export const completionScripts = { bash: BASH, zsh: ZSH, fish: FISH } as const;
