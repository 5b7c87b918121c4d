import type { FlagSpec } from '../../lib/process/flags.js'
import type { CommandEntry } from '../command.js'

export interface Candidate {
  readonly word: string
  readonly help: string
}

/** An option. `values` lists its allowed values if they can be enumerated. */
export interface CandidateOption extends Candidate {
  readonly takesValue: boolean
  readonly values: readonly string[]
}

/** The candidates that can follow a sequence of words. */
export interface CompletionPoint {
  /** The preceding words, each followed by a space: `kv get `. '' directly after `muster`. */
  readonly after: string
  readonly words: readonly Candidate[]
  readonly options: readonly CandidateOption[]
}

export async function completionPoints(commands: readonly CommandEntry[]): Promise<readonly CompletionPoint[]> {
  const places = new Map<string, { words: Candidate[]; options: readonly CandidateOption[] }>()
  const at = (after: string): { words: Candidate[]; options: readonly CandidateOption[] } => {
    const place = places.get(after) ?? { words: [], options: [] }
    places.set(after, place)
    return place
  }
  for (const entry of commands) {
    const { name, summary, isOfGroup } = entry
    const parts = name.split(' ')
    for (const [i, word] of parts.entries()) {
      const { words } = at(parts.slice(0, i).map(withSpace).join(''))
      const isWhole = i === parts.length - 1
      if (isWhole || !words.some(known => known.word === word))
        words.push({ word, help: isWhole ? summary : `Subcommands of ${word}` })
    }
    const options = (await entry.load()).command.flags.map(optionOf)
    at(withSpace(name)).options = options
    if (isOfGroup === true) at(withSpace(parts[0] ?? '')).options = options
  }
  return [...places].map(([after, place]) => ({ after, ...place }))
}

/** Returns the word sequences that lead to another completion point, such as `kv` and `kv get`. */
export const leadingWords = (places: readonly CompletionPoint[]): readonly string[] =>
  places.map(({ after }) => after.trimEnd()).filter(words => words !== '')

const withSpace = (word: string): string => `${word} `

const optionOf = ({ name, help, type, placeholder = '' }: FlagSpec): CandidateOption => ({
  word: `-${name}`,
  help,
  takesValue: type !== 'bool',
  values: placeholder.includes('|') ? placeholder.split('|') : [],
})
