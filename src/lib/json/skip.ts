import { isSpace } from '../syntax/space.js'

// Helpers that skip JSON5 tokens. Each takes an offset and returns the offset after the token.

const slash = 47
const star = 42

export const isQuote = (code: number): boolean => code === 34 || code === 39

/** Skips the string at `at`. Returns the end of the input if it is unterminated. */
export function skipString(text: string, at: number): number {
  const quote = text[at] ?? ''
  for (let end = text.indexOf(quote, at + 1); end >= 0; end = text.indexOf(quote, end + 1)) {
    let backslashes = 0
    while (text[end - 1 - backslashes] === '\\') backslashes++
    if (backslashes % 2 === 0) return end + 1
  }
  return text.length
}

/** Skips the comment at `at`. Returns `at` if there is none, and -1 if it is unterminated. */
export function skipComment(text: string, at: number): number {
  if (text.charCodeAt(at) !== slash) return at
  const next = text.charCodeAt(at + 1)
  if (next === star) {
    const end = text.indexOf('*/', at + 2)
    return end < 0 ? -1 : end + 2
  }
  if (next !== slash) return at
  for (let i = at + 2; i < text.length; i++) {
    const code = text.charCodeAt(i)
    if (code === 10 || code === 13 || code === 0x2028 || code === 0x2029) return i
  }
  return text.length
}

/** Skips whitespace and comments. Returns the end of the input if a comment is unterminated. */
export function skipTrivia(text: string, at: number): number {
  for (let i = at; ;) {
    while (i < text.length && isSpace(text.charCodeAt(i))) i++
    const end = skipComment(text, i)
    if (end === i) return i
    if (end < 0) return text.length
    i = end
  }
}
