import { isPrintable } from '../lib/text/printable.js'

export const maxRevisionLength = 128

/** Whether a trimmed string can be the content of a `REVISION` file. */
export const isRevision = (text: string): boolean =>
  text !== '' && text.length <= maxRevisionLength && isPrintable(text)
