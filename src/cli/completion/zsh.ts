import { leadingWords, type CompletionCandidate, type CompletionPoint, valueChoices } from './candidates.js'

/** Returns the zsh completion script. It can be sourced or installed as `_muster` in an fpath directory. */
export const zshScript = (points: readonly CompletionPoint[]): string => `#compdef muster
# Completion of muster for zsh. In ~/.zshrc, after compinit:  source <(muster completion zsh)
_muster() {
  local place='' word
  local -a candidates options valued
  for word in "\${(@)words[2,CURRENT-1]}"; do
    case "$place$word" in
      (${leadingWords(points).map(quoted).join('|')}) place+="$word " ;;
      (*) break ;;
    esac
  done
  if [[ $words[CURRENT] == -*=* ]]; then
    word="$place\${words[CURRENT]%%=*}"
    compset -P '*='
    case "$word" in
${valueLines(points)}
      (*) _files ;;
    esac
    return
  fi
  case "$place" in
${points.map(caseLines).join('\n')}
  esac
  (( $#candidates )) && _describe command candidates
  if [[ $words[CURRENT] == -* ]]; then
    _describe -o option options
    _describe -o option valued -S ''
  elif (( ! $#candidates )); then
    _files
  fi
}
if [[ $funcstack[1] == _muster ]]; then _muster "$@"; else compdef _muster muster; fi
`

const caseLines = ({ after, words, options }: CompletionPoint): string => {
  const withValue = options.filter(({ takesValue }) => takesValue).map(({ word, help }) => ({ word: `${word}=`, help }))
  return `      (${quoted(after)})
        candidates=(${described(words)})
        options=(${described(options.filter(({ takesValue }) => !takesValue))})
        valued=(${described(withValue)}) ;;`
}

const described = (candidates: readonly CompletionCandidate[]): string =>
  candidates.map(({ word, help }) => quoted(`${word}:${help}`)).join(' ')

const valueLines = (points: readonly CompletionPoint[]): string =>
  valueChoices(points)
    .map(({ after, word, values }) => `      (${quoted(after + word)}) compadd ${values.join(' ')} ;;`)
    .join('\n')

const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`
