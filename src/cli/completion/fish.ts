import { leadingWords, type CompletionCandidate, type CompletionPoint, valueChoices } from './candidates.js'

/** Returns the fish completion script. Falls back to file names where there are no candidates. */
export const fishScript = (
  points: readonly CompletionPoint[],
): string => `# Completion of muster for fish. In ~/.config/fish/config.fish:  muster completion fish | source
function __muster_candidates
    set -l place ''
    for word in (commandline -opc)[2..]
        switch "$place$word"
            case ${leadingWords(points).map(quoted).join(' ')}
                set place "$place$word "
            case '*'
                break
        end
    end
    set -l current (commandline -ct)
    if string match -qr '^-[^=]*=' -- $current
        set -l option (string replace -r '=.*' '' -- $current)
        switch "$place$option"
${valueLines(points)}
            case '*'
                printf "$option=%s\\n" (__fish_complete_path (string replace -r '^[^=]*=' '' -- $current))
        end
        return
    end
    switch "$place"
${points.map(caseLine).join('\n')}
        case '*'
            __fish_complete_path $current
    end
end
complete -c muster -f -a '(__muster_candidates)'
`

const caseLine = ({ after, words, options }: CompletionPoint): string => {
  const all: readonly CompletionCandidate[] = [
    ...words,
    ...options.map(({ word, help, takesValue }) => ({ word: takesValue ? `${word}=` : word, help })),
  ]
  const files = words.length === 0 ? '\n            __fish_complete_path $current' : ''
  const lines = all.map(({ word, help }) => quoted(`${word}\t${help}`)).join(' ')
  return `        case ${quoted(after)}\n            printf '%s\\n' ${lines}${files}`
}

const valueLines = (points: readonly CompletionPoint[]): string =>
  valueChoices(points)
    .map(
      ({ after, word, values }) =>
        `            case ${quoted(after + word)}\n                printf '%s\\n' ${values.map(value => quoted(`${word}=${value}`)).join(' ')}`,
    )
    .join('\n')

const quoted = (text: string): string => `'${text.replaceAll('\\', '\\\\').replaceAll("'", "\\'")}'`
