# Completion for bash. Subcommands, flags and their values are read from the program's own help.
_coterie() {
  local program=${COMP_WORDS[0]} subcommand=${COMP_WORDS[1]} word=${COMP_WORDS[COMP_CWORD]} words="" help
  local -x COTERIE_NO_BUILD=1  # in a clone, the Tab key must not start a compiler
  if ((COMP_CWORD == 1)); then
    words="$("$program" --help 2>/dev/null | sed -n 's/^  \([a-z][a-z]*\)  .*/\1/p') --help --version"
  elif [[ $subcommand == @(lab|exercise|algorithm|certs|queue|service) && $COMP_CWORD == 2 ]]; then
    words=$("$program" "$subcommand" --help 2>/dev/null | sed -n 's/^[A-Za-z:]*  *coterie [a-z]* \([a-z]*\) .*/\1/p')
  elif [[ $subcommand == @(backup|cron|link|member|recipes|shard) && $COMP_CWORD == 2 && $word != -* ]]; then
    words=$("$program" "$subcommand" --help 2>/dev/null |
      sed -n 's/.*coterie backup \([a-z][a-z]*\) .*/\1/p; /^Actions:/,$ s/^  \([a-z][a-z]*\) .*/\1/p')
  elif [[ $subcommand == @(lab|exercise|algorithm) && $COMP_CWORD == 3 && $word != -* && ${COMP_WORDS[2]} != @(mark|node) ]]; then
    words=$("$program" "$subcommand" list 2>/dev/null | sed -n 's/^  \([a-z][a-z-]*\)  .*/\1/p')
  else
    local of=("$subcommand")
    [[ $subcommand != @(lab|exercise|algorithm|certs|queue|service) ]] || of+=("${COMP_WORDS[2]}")
    [[ $subcommand != backup || ${COMP_WORDS[2]} == -* ]] || of+=("${COMP_WORDS[2]}")
    help=$("$program" "${of[@]}" --help 2>/dev/null)
    # "--fsync always|interval|never=always" names its values; a flag that takes another value leaves it to the names of files.
    local flag=${COMP_WORDS[COMP_CWORD - 1]}
    local takes
    takes=$(sed -n "s/^  \(-[a-z],\)\{0,1\}$flag \([^ =]*\).*/\2/p" <<<"$help")
    if [[ $flag == --* && $takes == *'|'* ]]; then
      words=${takes//|/ }
    elif [[ $flag != --* || -z $takes ]]; then
      words=$(sed -n 's/^  \(-[a-z],\)\{0,1\}\(--[a-z-]*\).*/\2/p' <<<"$help")
    fi
  fi
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
}
complete -o default -F _coterie coterie
