import { leadingWords, type CompletionPoint, valueChoices } from './candidates.js'

/** Returns the bash completion script. Falls back to file names where there are no candidates. */
export const bashScript = (
  points: readonly CompletionPoint[],
): string => `# Completion of muster for bash 4.3 or newer. In ~/.bashrc:  source <(muster completion bash)
_muster() {
  local line=\${COMP_LINE:0:COMP_POINT} place='' candidates='' word
  local -a given
  read -ra given <<< "$line"
  [[ $line == *[[:space:]] ]] && given+=('')
  local current=\${given[-1]}
  for word in "\${given[@]:1:\${#given[@]}-2}"; do
    case "$place$word" in
      ${leadingWords(points).map(quoted).join('|')}) place+="$word " ;;
      *) break ;;
    esac
  done
  if [[ $current == -*=* ]]; then
    case "$place\${current%%=*}" in
${valueLines(points)}
    esac
    # What stands before the equals sign is a word of its own for bash.
    current=\${current#*=}
  else
    case "$place" in
${points.map(caseLine).join('\n')}
    esac
  fi
  COMPREPLY=($(compgen -W "$candidates" -- "$current"))
  [[ \${#COMPREPLY[@]} == 1 && \${COMPREPLY[0]} == *= ]] && compopt -o nospace
}
complete -o bashdefault -o default -F _muster muster
`

const caseLine = ({ after, words, options }: CompletionPoint): string => {
  const all = [
    ...words.map(({ word }) => word),
    ...options.map(({ word, takesValue }) => (takesValue ? `${word}=` : word)),
  ]
  return `      ${quoted(after)}) candidates='${all.join(' ')}' ;;`
}

const valueLines = (points: readonly CompletionPoint[]): string =>
  valueChoices(points)
    .map(({ after, word, values }) => `      ${quoted(after + word)}) candidates='${values.join(' ')}' ;;`)
    .join('\n')

const quoted = (text: string): string => `'${text}'`
