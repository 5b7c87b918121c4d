import fs from 'node:fs'

/**
 * Returns a string that differs after a file was written or replaced, even with the same content. Take it before
 * reading the file, so that a write during the read shows as a change.
 */
export const signatureOf = ({ dev, ino, size, mtimeMs, ctimeMs }: fs.Stats): string =>
  // `join` yields a flat string; V8 would retain a template literal as a tree of its parts.
  [dev, ino, size, mtimeMs, ctimeMs].join(':')

/** Follows symbolic links, unless `stat` is `lstatSync`. Returns undefined if the path is missing or inaccessible. */
export function tryStat(path: string, stat = fs.statSync): fs.Stats | undefined {
  try {
    return stat(path, { throwIfNoEntry: false })
  } catch {
    return undefined
  }
}

/** Returns the signature of what {@link tryStat} finds. */
export function readSignature(path: string, stat = fs.statSync): string | undefined {
  const stats = tryStat(path, stat)
  return stats && signatureOf(stats)
}

/** The part of a signature that changes only when the file is replaced by another one. */
export const identityIn = (signature: string): string => signature.split(':', 2).join(':')
