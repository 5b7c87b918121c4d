/** Offsets of a value and its key. For a list element, both are those of the element. */
export interface ValueOffsets {
  readonly key: number
  readonly value: number
  /** Members of an object (by key) or list (by index), down to the scanned depth. */
  members?: Map<string | number, ValueOffsets>
}

/** Returns the offsets for `path`, or for its nearest existing parent. */
export function findOffsets(root: ValueOffsets, path: readonly (string | number)[]): ValueOffsets {
  let offsets = root
  for (const step of path) {
    const next = offsets.members?.get(step)
    if (next === undefined) break
    offsets = next
  }
  return offsets
}
