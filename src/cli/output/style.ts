import { printableLines } from '../../lib/text/printable.js'

const codes = { green: 32, yellow: 33, red: 31, dim: 90 } as const

export type Style = keyof typeof codes

/** Placeholder for ESC until the text is written. It is random so that user input cannot inject colors. */
const escapePlaceholder = `\u0000${Math.random()}`

/** Marks a string with a style, which {@link renderText} converts to terminal colors. */
export const styled = (style: Style, text: string): string =>
  `${escapePlaceholder}[${codes[style]}m${text}${escapePlaceholder}[0m`

/** Styles a string that is already printable. Without a style, or without color, it returns the string unchanged. */
export type Paint = (style: Style | undefined, text: string) => string

export const painter =
  (color: boolean): Paint =>
  (style, text) =>
    color && style !== undefined ? styled(style, text) : text

export const severityPainter =
  (color: boolean) =>
  (severity: 'error' | 'warning', text: string): string =>
    painter(color)(severity === 'error' ? 'red' : 'yellow', text)

/** Prepares text for output: escapes control characters, except those added by {@link styled}. */
export const renderText = (text: string): string => text.split(escapePlaceholder).map(printableLines).join('\u001b')
