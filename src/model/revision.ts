import { isPrintable } from '../lib/text/printable.js'

export const maxRevisionLength = 128

/** Whether a trimmed string can be the content of a `REVISION` file. */
export const isRevision = (text: string): boolean =>
  text !== '' && text.length <= maxRevisionLength && isPrintable(text)

/** Abbreviates a commit ID for a message. Ten digits are unique in all but the largest repositories. */
export const shortCommit = (id: string): string => id.slice(0, 10)

/** Abbreviates each full commit ID in a message. */
export const withShortCommits = (text: string): string =>
  text.replaceAll(/\b(?:[\da-f]{40}|[\da-f]{64})\b/g, shortCommit)
