import { printableLines } from '../common/printable.js'

const codes = { green: 32, yellow: 33, red: 31, dim: 90 } as const

/** How a piece of text may look on a terminal. */
export type Style = keyof typeof codes

/** Stands for ESC until the text is written. It is random, so that user text cannot bring its own colours. */
const ownEscape = `\u0000${Math.random()}`

/** Marks a text with a style, which {@link shownText} turns into terminal colours. */
export const styled = (style: Style, text: string): string => `${ownEscape}[${codes[style]}m${text}${ownEscape}[0m`

/** The text to write to a terminal or file: control characters are escaped, except for those of {@link styled}. */
export const shownText = (text: string): string => text.split(ownEscape).map(printableLines).join('\u001b')
