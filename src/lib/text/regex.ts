import type { RE2JS } from 're2js'
import { loadRe2js } from '../lazy-packages.js'

export interface RegexMatch {
  readonly start: number
  readonly end: number
  /** Returns a group by name or number; '' if it does not exist or did not match. */
  readonly group: (name: string) => string
}

export interface Regex {
  /** Whether the string contains a match. */
  test(text: string): boolean
  /** Returns the first match followed by its groups ('' for an unmatched group), or undefined if nothing matches. */
  captures(text: string): readonly string[] | undefined
  /** Yields the matches that Go's ReplaceAll replaces. Each is valid until the next is requested. */
  matches(text: string): Iterable<RegexMatch>
  /**
   * Worst-case cost of matching a string of this length, in units of at most about a microsecond. The typical cost is
   * far lower.
   */
  cost(length: number): number
}

/** Maximum size of a compiled expression. Above it, matching a few thousand characters would block the event loop. */
const maxSteps = 2000
/** Steps per character that one cost unit covers. */
const stepsPerUnit = 32
/**
 * Limit for the estimate before compilation. It is higher because the compiler merges single-character alternatives.
 */
const maxEstimatedSteps = 4 * maxSteps
/** Maximum case-insensitive non-ASCII ranges. Each takes milliseconds to compile. */
const maxFoldedRanges = 4

/**
 * Compiles an expression in RE2 syntax, as Go and Consul use: no backreferences or lookaround, and matching in linear
 * time. JavaScript's backtracking engine can take exponential time on an expression such as `(a+)+$`.
 * @throws Error with Go's message (`error parsing regexp: missing closing ): ...`) if the expression is invalid or too
 * large
 */
export function compileRegex(source: string): Regex {
  if (estimateSteps(source) > maxEstimatedSteps || foldedRanges(source) > maxFoldedRanges) throw tooLarge()
  const compiled = loadRe2js().RE2JS.compile(source)
  const steps = compiled.programSize()
  if (steps > maxSteps) throw tooLarge()
  const perCharacter = Math.ceil(steps / stepsPerUnit)
  return {
    test: text => compiled.test(text),
    captures: text => {
      const matcher = compiled.matcher(text)
      return matcher.find()
        ? Array.from({ length: compiled.groupCount() + 1 }, (_, group) => matcher.group(group) ?? '')
        : undefined
    },
    matches: text => matchesIn(compiled, text),
    cost: length => (length + 1) * perCharacter,
  }
}

function* matchesIn(compiled: RE2JS, text: string): Iterable<RegexMatch> {
  const matcher = compiled.matcher(text)
  const names = compiled.namedGroups()
  const group = (name: string): string => {
    const number = /^(?:0|[1-9]\d*)$/.test(name) ? Number(name) : Object.hasOwn(names, name) ? names[name] : undefined
    return number === undefined || number > compiled.groupCount() ? '' : (matcher.group(number) ?? '')
  }
  for (let from = 0, previousEnd = -1; from <= text.length && matcher.find(from);) {
    const start = matcher.start()
    const end = matcher.end()
    // An empty match directly after another match does not count.
    if (end > previousEnd) yield { start, end, group }
    previousEnd = end
    from = end > start ? end : end + ((text.codePointAt(end) ?? 0) > 0xffff ? 2 : 1)
  }
}

const tooLarge = (): Error => new Error('error parsing regexp: expression is too large')

const token =
  /\\Q.*?(?:\\E|$)|\\[pP]\{[^}]*\}|\\x\{[^}]*\}|\\.|\[\^?\]?(?:\[:\^?\w*:\]|\\.|[^\]\\])*\]?|\{(\d+)(?:,(\d*))?\}|[()|]|[^]/gsu

/**
 * Estimates the compiled size of an expression. Checked before compiling, because nested repetitions can expand one
 * line to a million steps. Invalid syntax is left for the compiler to reject.
 */
function estimateSteps(source: string): number {
  const outer: { readonly sum: number }[] = []
  let sum = 0
  let last = 0
  for (const [text, min, max] of source.matchAll(token)) {
    if (text === '(') {
      outer.push({ sum })
      sum = 0
      last = 0
    } else if (text === ')') {
      last = sum + 2
      sum = (outer.pop()?.sum ?? 0) + last
    } else if (min !== undefined) {
      const repeated = last * Math.max(1, Number(min), Number(max ?? 0))
      sum += repeated - last
      last = repeated
    } else {
      last = text.startsWith('\\Q') ? text.length : 1
      sum += last
    }
    if (sum > maxEstimatedSteps) return sum
  }
  return outer.reduce((all, group) => all + group.sum, sum)
}

const foldedRanges = (source: string): number =>
  /\(\?[A-Za-z]*i/.test(source) ? (source.match(/-(?:\\x\{|[^\0-\x7f])/g)?.length ?? 0) : 0
