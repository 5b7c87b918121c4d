import { printable } from '../../lib/text/printable.js'
import type { Diagnostic } from '../types.js'
import { count } from '../../lib/text/count.js'
import type { Highlight } from './types.js'

/**
 * Formats a diagnostic as one line: `conf/web3.json:4:7 error unknown-key: "htpp" is not a key of a check. Did you mean
 * "http"?`
 */
export const diagnosticLine = (diagnostic: Diagnostic): string => highlightedLine(diagnostic, noHighlight)

export const noHighlight: Highlight = (_severity, text) => text

/** Like {@link diagnosticLine}, and highlights the severity. */
export function highlightedLine(diagnostic: Diagnostic, highlight: Highlight): string {
  const { at, severity, code } = diagnostic
  const location = at === undefined ? '' : `${printable(at.file)}:${at.line}:${at.column} `
  return `${location}${highlight(severity, severity)} ${code}: ${diagnosticText(diagnostic)}`
}

/** Returns a diagnostic's message and hint as one line. */
export function diagnosticText({ message, hint }: Diagnostic): string {
  const text = oneLine(message)
  if (hint === undefined) return text
  const advice = oneLine(hint)
  return `${text}${/[.!?]$/.test(text) ? '' : '.'} ${advice.charAt(0).toUpperCase()}${advice.slice(1)}`
}

/** Escapes control characters, because messages quote file names and contents and are printed to terminals. */
const oneLine = (text: string): string =>
  printable(
    text
      .split('\n')
      .map(line => line.trim())
      .filter(line => line !== '')
      .join(' '),
  )

/** Counts errors and warnings, including omitted ones. */
export function countDiagnostics(diagnostics: readonly Diagnostic[]): {
  readonly errors: number
  readonly warnings: number
} {
  const counts = { errors: 0, warnings: 0 }
  for (const { severity, more } of diagnostics) {
    counts.errors += more?.errors ?? (severity === 'error' ? 1 : 0)
    counts.warnings += more?.warnings ?? (severity === 'warning' ? 1 : 0)
  }
  return counts
}

/** Returns a summary such as `3 errors, 1 warning in 12 files`. */
export function summary(diagnostics: readonly Diagnostic[], files: number, highlight = noHighlight): string {
  const { errors, warnings } = countDiagnostics(diagnostics)
  const counted = (number: number, severity: Diagnostic['severity']): string =>
    number === 0 ? count(number, severity) : highlight(severity, count(number, severity))
  return `${counted(errors, 'error')}, ${counted(warnings, 'warning')} in ${count(files, 'file')}`
}
