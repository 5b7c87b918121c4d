import type { FlagSpec } from '../../common/flags.js'
import type { CommandEntry } from '../command.js'

/** A word that may come next on a command line, with what it means. */
export interface Candidate {
  readonly word: string
  readonly help: string
}

/** An option; `values`: those that it may have, when they can be listed. */
export interface CandidateOption extends Candidate {
  readonly takesValue: boolean
  readonly values: readonly string[]
}

/** What may follow after some words of a command line. */
export interface Place {
  /** The words so far, each with a space behind it: `kv get `; '' right after `muster`. */
  readonly after: string
  readonly words: readonly Candidate[]
  readonly options: readonly CandidateOption[]
}

/** Every place on a command line that has candidates, for scripts that complete it. */
export async function placesOf(commands: readonly CommandEntry[]): Promise<readonly Place[]> {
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

/** The words that lead on to another place, as `kv` and `kv get` do. */
export const leadingWords = (places: readonly Place[]): readonly string[] =>
  places.map(({ after }) => after.trimEnd()).filter(words => words !== '')

const withSpace = (word: string): string => `${word} `

const optionOf = ({ name, help, type, placeholder = '' }: FlagSpec): CandidateOption => ({
  word: `-${name}`,
  help,
  takesValue: type !== 'bool',
  values: placeholder.includes('|') ? placeholder.split('|') : [],
})
