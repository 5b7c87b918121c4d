/** A problem in source text, located by offsets. File readers convert it to a diagnostic. */
export interface SyntaxProblem {
  /** Defaults to `syntax`. */
  readonly code?: string
  readonly at: number
  readonly message: string
  readonly hint?: string | undefined
  /** Offset of a related position, such as an opening brace or the first of two duplicate keys. */
  readonly other?: number | undefined
  /** Dotted path of the key. */
  readonly key?: string
}

/** Aborts a parse at its first problem. Readers always catch it. */
export class SyntaxProblemError extends Error {
  readonly problem: SyntaxProblem

  constructor(problem: SyntaxProblem) {
    super(problem.message)
    this.problem = problem
  }
}

/** Returns the offset at which to report an unexpected end of input, ignoring trailing whitespace. */
export const endOf = (text: string): number => text.trimEnd().length

export const backslashHint = 'write \\\\ for a backslash, or use / in a path'

/** Returns the hint for an unquoted `word` at `at`. It proposes the word only if that is the whole value. */
export function quotesHint(text: string, at: number, word: string): string {
  const isWhole = /^(?:[ \t]*(?:[,}\]\r\n]|$)|[ \t]+(?:#|\/[/*]))/.test(
    text.slice(at + word.length, at + word.length + 80),
  )
  const bare = word.replace(/^[\u201c\u201e]|[\u201c\u201d]$/g, '')
  return isWhole && /^[\p{L}\d_.:+@*-]{1,100}$/u.test(bare)
    ? `text needs quotes: "${bare}"`
    : 'text needs quotes: put the whole value in straight double quotes'
}

/** Maximum nesting of objects and lists. Real configurations stay below ten. */
export const depthLimit = 64

/** Returns the error for nesting deeper than {@link depthLimit}. */
export const tooDeep = (at: number): SyntaxProblem => ({
  code: 'too-deep',
  at,
  message: `objects and lists nest deeper than ${depthLimit} levels`,
  hint: 'check for a missing closing brace',
})

/** Quotes a piece of source for a message, truncated to fit on a line. */
export function quoted(piece: string): string {
  const line = piece.split(/[\r\n]/, 1)[0] ?? ''
  const text = line.length > 24 ? `${line.slice(0, 24)}…` : line
  return /["'`]/.test(text) ? text : `"${text}"`
}
