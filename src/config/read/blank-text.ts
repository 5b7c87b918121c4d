import type { ConfigFormat } from './syntax/index.js'

/**
 * Whether a file contains only whitespace and comments, as when it has been truncated and not yet rewritten. `{}` is
 * not blank: it explicitly declares nothing. An unterminated comment is left for the parser to report.
 */
export function isBlankText(text: string, format: ConfigFormat): boolean {
  for (let at = 0; at < text.length;) {
    const next = /\s/.test(text.charAt(at)) ? at + 1 : skipComment(text, at, format)
    if (next === at) return false
    at = next
  }
  return true
}

/** Returns the offset after the comment at `at`, or `at` if there is none or it is unterminated. */
function skipComment(text: string, at: number, format: ConfigFormat): number {
  if (text.startsWith('/*', at)) {
    const end = text.indexOf('*/', at + 2)
    return end < 0 ? at : end + 2
  }
  if (!text.startsWith('//', at) && !(format === 'hcl' && text.startsWith('#', at))) return at
  const end = text.indexOf('\n', at)
  return end < 0 ? text.length : end + 1
}
