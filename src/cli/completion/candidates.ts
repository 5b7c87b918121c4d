import type { FlagSpec } from '../../lib/process/flags.js'
import type { CommandEntry } from '../command.js'

export interface CompletionCandidate {
  readonly word: string
  readonly help: string
}

/** An option. `values` lists its allowed values if they can be enumerated. */
export interface CandidateOption extends CompletionCandidate {
  readonly takesValue: boolean
  readonly values: readonly string[]
}

/** The candidates that can follow a sequence of words. */
export interface CompletionPoint {
  /** The preceding words, each followed by a space: `kv get `. '' directly after `muster`. */
  readonly after: string
  readonly words: readonly CompletionCandidate[]
  readonly options: readonly CandidateOption[]
}

export async function completionPoints(commands: readonly CommandEntry[]): Promise<readonly CompletionPoint[]> {
  const points = new Map<string, { words: CompletionCandidate[]; options: readonly CandidateOption[] }>()
  const at = (after: string): { words: CompletionCandidate[]; options: readonly CandidateOption[] } => {
    const point = points.get(after) ?? { words: [], options: [] }
    points.set(after, point)
    return point
  }
  for (const entry of commands) {
    const { name, summary, isGroupDefault } = entry
    const parts = name.split(' ')
    for (const [i, word] of parts.entries()) {
      const { words } = at(parts.slice(0, i).map(withSpace).join(''))
      const isLast = i === parts.length - 1
      if (isLast || !words.some(known => known.word === word))
        words.push({ word, help: isLast ? summary : `Subcommands of ${word}` })
    }
    const options = (await entry.load()).command.flags.map(optionOf)
    at(withSpace(name)).options = options
    if (isGroupDefault === true) at(withSpace(parts[0] ?? '')).options = options
  }
  return [...points].map(([after, point]) => ({ after, ...point }))
}

/** Returns the word sequences that lead to another completion point, such as `kv` and `kv get`. */
export const leadingWords = (points: readonly CompletionPoint[]): readonly string[] =>
  points.map(({ after }) => after.trimEnd()).filter(words => words !== '')

const withSpace = (word: string): string => `${word} `

const optionOf = ({ name, help, type, placeholder = '' }: FlagSpec): CandidateOption => ({
  word: `-${name}`,
  help,
  takesValue: type !== 'bool',
  values: placeholder.includes('|') ? placeholder.split('|') : [],
})

/** Returns the options whose values can be listed, each with the words that lead to it. */
export const valueChoices = (points: readonly CompletionPoint[]) =>
  points.flatMap(({ after, options }) =>
    options.filter(({ values }) => values.length > 0).map(({ word, values }) => ({ after, word, values })),
  )
