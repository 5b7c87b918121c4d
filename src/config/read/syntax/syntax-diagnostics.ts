import { omittedSummary, maxShown } from '../diagnostic-limit.js'
import type { Diagnostic, Origin } from '../../types.js'
import type { LineMap } from '../../../lib/syntax/line-map.js'
import type { SyntaxProblem } from '../../../lib/syntax/syntax-problem.js'

/** Converts a syntax problem to an error diagnostic in `file`. */
export function diagnose(file: string, lines: LineMap, problem: SyntaxProblem): Diagnostic {
  return {
    severity: 'error',
    code: problem.code ?? 'syntax',
    at: origin(file, lines, problem.at),
    ...(problem.key === undefined ? {} : { key: problem.key }),
    message: problem.message,
    ...(problem.hint === undefined ? {} : { hint: problem.hint }),
    ...(problem.other === undefined ? {} : { other: origin(file, lines, problem.other) }),
  }
}

/** Converts problems to diagnostics up to the display limit, plus one that counts the rest. */
export const diagnoseAll = (
  file: string,
  lines: LineMap,
  problems: readonly SyntaxProblem[],
): readonly Diagnostic[] => [
  ...problems.slice(0, maxShown).map(problem => diagnose(file, lines, problem)),
  ...omittedSummary(file, { errors: Math.max(problems.length - maxShown, 0), warnings: 0 }),
]

/** Converts an offset to a position in `file`. */
export const origin = (file: string, lines: LineMap, at: number): Origin => ({ file, ...lines.position(at) })

/** Returns the error for a duplicate key in an object; `at` is the second occurrence. */
export function duplicateKey(
  lines: LineMap,
  path: readonly (string | number)[],
  first: number,
  at: number,
  hint?: string,
): SyntaxProblem {
  const name = String(path.at(-1))
  return {
    code: 'duplicate-key',
    at,
    other: first,
    key: dotted(path),
    message: `"${name}" is written twice: at ${lines.label(first)} and at ${lines.label(at)}`,
    hint: hint ?? 'keep one of them',
  }
}

/** Rejected everywhere, because assigning it would set an object's prototype. */
export const protoKey = '__proto__'

/** Returns the error for {@link protoKey}. */
export const protoKeyError = (path: readonly (string | number)[], at: number): SyntaxProblem => ({
  code: 'unknown-key',
  at,
  key: dotted(path),
  message: `"${protoKey}" is not a key`,
  hint: 'remove it',
})

/** Formats a path as `service.checks[0].interval`. */
export function dotted(path: readonly (string | number)[]): string {
  let text = ''
  for (const step of path) text += typeof step === 'number' ? `[${step}]` : text === '' ? step : `.${step}`
  return text
}
