import type { Diagnostic } from '../types.js'

/**
 * Maximum errors, and maximum warnings, shown per file. The rest are only counted, because nobody fixes more at once.
 */
export const maxShown = 100

export interface HiddenCounts {
  readonly errors: number
  readonly warnings: number
}

/** Returns the first errors and warnings in order, and counts of the rest. */
export function applyDisplayLimit<Item extends { readonly severity: 'error' | 'warning' }>(
  items: readonly Item[],
): { readonly shown: readonly Item[]; readonly hidden: HiddenCounts } {
  if (items.length <= maxShown) return { shown: items, hidden: nothingHidden }
  const seen = { error: 0, warning: 0 }
  const shown = items.filter(({ severity }) => seen[severity]++ < maxShown)
  return {
    shown,
    hidden: { errors: Math.max(seen.error - maxShown, 0), warnings: Math.max(seen.warning - maxShown, 0) },
  }
}

const nothingHidden: HiddenCounts = Object.freeze({ errors: 0, warnings: 0 })

export function omittedSummary(file: string, { errors, warnings }: HiddenCounts): readonly Diagnostic[] {
  if (errors + warnings === 0) return []
  const counts = [counted(errors, 'error'), counted(warnings, 'warning')].filter(text => text !== '').join(' and ')
  return [
    {
      severity: errors > 0 ? 'error' : 'warning',
      code: 'more-findings',
      at: { file, line: 1, column: 1 },
      more: { errors, warnings },
      message: `… and ${counts} more in this file`,
      hint: 'fix the ones above first: many similar problems often have one cause',
    },
  ]
}

const counted = (number: number, noun: string): string =>
  number === 0 ? '' : `${number.toLocaleString('en-US')} ${noun}${number === 1 ? '' : 's'}`

/** Sorts a file's diagnostics by position and applies the display limit. The summary includes those omitted earlier. */
export function capped(file: string, diagnostics: readonly Diagnostic[]): readonly Diagnostic[] {
  const listed = diagnostics.filter(({ more }) => more === undefined).sort(byPosition)
  if (listed.length === diagnostics.length && listed.length <= maxShown) return listed
  const { shown, hidden } = applyDisplayLimit(listed)
  const earlier = diagnostics.flatMap(({ more }) => more ?? [])
  const sum = (key: keyof HiddenCounts): number => earlier.reduce((total, more) => total + more[key], hidden[key])
  return [...shown, ...omittedSummary(file, { errors: sum('errors'), warnings: sum('warnings') })]
}

const byPosition = (a: Diagnostic, b: Diagnostic): number =>
  (a.at?.line ?? 0) - (b.at?.line ?? 0) || (a.at?.column ?? 0) - (b.at?.column ?? 0)
