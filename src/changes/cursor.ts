import type { Position } from './storage.js'

/*
 * A cursor is a list of `SERVER.FILE.OFFSET`: how far a reader has got in the entries that each server has recorded. A
 * copy has the same bytes as its original, so a position is valid in both.
 */

/** Beyond this many, the positions in the oldest files are dropped. */
const maxPositions = 100

/** The end of a node ID is unique among a few servers, and identifies no node to the caller. */
const keyOf = (server: string): string => server.slice(-6)

const partsOf = (cursor: string): readonly (readonly [string, Position])[] =>
  [...cursor.matchAll(/(?<=^|,)([^.,]{1,6})\.(\d{1,15})\.(\d{1,15})(?=,|$)/g)].map(([, key = '', file, offset]) => [
    key,
    { file: Number(file), offset: Number(offset) },
  ])

/** Returns a function that gives the position in a cursor for a server's node ID. */
export function positionsIn(cursor: string): (server: string) => Position | undefined {
  const positions = new Map(partsOf(cursor))
  return server => positions.get(keyOf(server))
}

export const cursorAt = (server: string, { file, offset }: Position): string => `${keyOf(server)}.${file}.${offset}`

/** Returns the cursor that has each server's furthest position. */
export function mergeCursors(cursors: readonly string[]): string {
  const parts = cursors.flatMap(partsOf).sort(([, a], [, b]) => a.file - b.file || a.offset - b.offset)
  return [...new Map(parts)]
    .slice(-maxPositions)
    .map(([key, position]) => cursorAt(key, position))
    .join(',')
}
