import { leadingWords, type CompletionPoint } from './candidates.js'

/** Returns the bash completion script. Falls back to file names where there are no candidates. */
export const bashScript = (
  places: readonly CompletionPoint[],
): string => `# Completion of muster for bash 4.3 or newer. In ~/.bashrc:  source <(muster completion bash)
_muster() {
  local line=\${COMP_LINE:0:COMP_POINT} place='' candidates='' word
  local -a given
  read -ra given <<< "$line"
  [[ $line == *[[:space:]] ]] && given+=('')
  local current=\${given[-1]}
  for word in "\${given[@]:1:\${#given[@]}-2}"; do
    case "$place$word" in
      ${leadingWords(places).map(quoted).join('|')}) place+="$word " ;;
      *) break ;;
    esac
  done
  if [[ $current == -*=* ]]; then
    case "$place\${current%%=*}" in
${valueLines(places)}
    esac
    # What stands before the equals sign is a word of its own for bash.
    current=\${current#*=}
  else
    case "$place" in
${places.map(placeLine).join('\n')}
    esac
  fi
  COMPREPLY=($(compgen -W "$candidates" -- "$current"))
  [[ \${#COMPREPLY[@]} == 1 && \${COMPREPLY[0]} == *= ]] && compopt -o nospace
}
complete -o bashdefault -o default -F _muster muster
`

const placeLine = ({ after, words, options }: CompletionPoint): string => {
  const all = [
    ...words.map(({ word }) => word),
    ...options.map(({ word, takesValue }) => (takesValue ? `${word}=` : word)),
  ]
  return `      ${quoted(after)}) candidates='${all.join(' ')}' ;;`
}

const valueLines = (places: readonly CompletionPoint[]): string =>
  places
    .flatMap(({ after, options }) =>
      options
        .filter(({ values }) => values.length > 0)
        .map(({ word, values }) => `      ${quoted(after + word)}) candidates='${values.join(' ')}' ;;`),
    )
    .join('\n')

const quoted = (text: string): string => `'${text}'`
