import { compareText } from '../lib/text/text-order.js'
import { ifValid, list, object, string, tryDecodeJson, type Decoded } from '../lib/json/decoders.js'
import type { DeclaredEntry, Subject } from './kind.js'

/*
 * Servers whose digests differ find the first differing entry in three steps. Each publishes the hashes of the chunks
 * of its sorted entries, then those of the entries in the first chunk that differs, and then one entry.
 */

const chunkSize = 256
/** A difference after this many chunks is not found. */
const maxChunks = 1024

/** What one server publishes: at most 15 KB and one name. */
const publishedOutline = object({
  /** Of the declarations that it describes. */
  digest: string,
  chunks: list(String),
  /** The chunk that `hashes` describe, or -1. */
  chunk: Number,
  hashes: list(String),
  /** The position of `entry` among all entries, or -1. */
  position: Number,
  /** Absent if the entries end before that position. */
  entry: ifValid<Subject>(object({ kind: String, name: string, location: String })),
})
export type Outline = Decoded<typeof publishedOutline>

export const sortedEntries = (entries: readonly DeclaredEntry[]): readonly DeclaredEntry[] =>
  entries.toSorted((a, b) => compareSubjects(a, b) || Number(a.hash - b.hash))

/** Returns the next outline of a server, given the latest ones of the others. */
export function outlineOf(digest: string, sorted: readonly DeclaredEntry[], others: readonly Outline[]): Outline {
  const entriesOf = (chunk: number) => (chunk < 0 ? [] : sorted.slice(chunk * chunkSize, (chunk + 1) * chunkSize))
  const chunks = Array.from({ length: Math.min(maxChunks, Math.ceil(sorted.length / chunkSize)) }, (_, i) =>
    shortHash(entriesOf(i).reduce((all, { hash }) => all ^ hash, 0n)),
  )
  const chunk = firstMismatch(
    chunks,
    others.map(other => other.chunks),
  )
  const hashes = entriesOf(chunk).map(({ hash }) => shortHash(hash))
  const index = firstMismatch(
    hashes,
    others.filter(other => other.chunk === chunk).map(other => other.hashes),
  )
  const position = index < 0 ? -1 : chunk * chunkSize + index
  const { kind, name, location } = sorted[position] ?? {}
  const entry = kind === undefined || name === undefined ? undefined : { kind, name, location: location ?? '' }
  return { digest, chunks, chunk, hashes, position, ...(entry && { entry }) }
}

/** Finds the first entry that differs between the servers, and returns the first outline that has this entry. */
export function firstDifference<Some extends Outline>(
  own: Some,
  others: readonly Some[],
): (Some & { readonly entry: Subject }) | undefined {
  const peers = others.filter(({ position }) => position === own.position)
  if (own.position < 0 || peers.every(({ digest }) => digest === own.digest)) return undefined
  return [own, ...peers]
    .flatMap(outline => (outline.entry === undefined ? [] : { ...outline, entry: outline.entry }))
    .sort((a, b) => compareSubjects(a.entry, b.entry))[0]
}

/** Returns undefined for anything but an outline. */
export const parseOutline = (json: string): Outline | undefined => tryDecodeJson(publishedOutline, json)

const compareSubjects = (a: Subject, b: Subject): number => compareText(a.name, b.name) || compareText(a.kind, b.kind)

const shortHash = (hash: bigint): string => BigInt.asUintN(32, hash).toString(16)

/** The first index at which any list differs from `own`, or -1. */
function firstMismatch(own: readonly string[], others: readonly (readonly string[])[]): number {
  const length = Math.max(own.length, ...others.map(other => other.length))
  return Array.from({ length }).findIndex((_, i) => others.some(other => other[i] !== own[i]))
}
