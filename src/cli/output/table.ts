import { printable } from '../../lib/text/printable.js'
import type { Io } from './io.js'
import { styled, type Style } from './style.js'
import { wrap } from './wrap.js'

/** By default, a table is as wide as its content and has no colors. */
export interface TableLayout {
  /** Terminal width in columns, to which cells are wrapped. If undefined, as for a file or pipe, a row is one line. */
  readonly width?: number | undefined
  /** Returns the style of a cell. Undefined disables colors. */
  readonly style?: ((row: number, column: number, text: string) => Style | undefined) | undefined
}

/** No column shrinks below this width, even if the table is then wider than the terminal. */
const minWidth = 8
/** The last column often holds a sentence, so it shrinks below this width only if no other column can. */
const preferredLastWidth = 24
const gap = '  '

/**
 * Formats left-aligned columns separated by two spaces, with a newline after each row. Control characters are escaped
 * so that a cell cannot forge a row.
 */
export function table(rows: readonly (readonly string[])[], { width, style }: TableLayout = {}): string {
  const cells = rows.map(row => row.map(printable))
  const widths = fitted(naturalWidths(cells), width)
  const formatRow = (row: readonly string[], y: number): string => {
    const columns = row.map((cell, x) => wrap(cell, widths[x] ?? 0))
    const formatLine = (index: number): string => {
      const parts = columns.map((lines, x) => {
        const text = lines[index] ?? ''
        const cellStyle = style?.(y, x, row[x] ?? '')
        const padding = x === row.length - 1 ? '' : ' '.repeat((widths[x] ?? 0) - text.length)
        return (cellStyle === undefined || text === '' ? text : styled(cellStyle, text)) + padding
      })
      return `${parts.join(gap)}\n`
    }
    const height = Math.max(1, ...columns.map(lines => lines.length))
    return Array.from({ length: height }, (_, index) => formatLine(index)).join('')
  }
  return cells.map(formatRow).join('')
}

function naturalWidths(cells: readonly (readonly string[])[]): readonly number[] {
  const widths: number[] = []
  for (const row of cells)
    row.forEach((cell, i) => {
      widths[i] = Math.max(widths[i] ?? 0, cell.length)
    })
  return widths
}

/** Shrinks the last column first, then the widest. */
function fitted(natural: readonly number[], width: number | undefined): readonly number[] {
  const widths = [...natural]
  const last = widths.length - 1
  if (width === undefined || last < 0) return widths
  let excess = widths.reduce((sum, one) => sum + one, 0) + gap.length * last - width
  const shrink = (column: number, min: number): void => {
    const by = Math.max(0, Math.min(excess, (widths[column] ?? 0) - min))
    widths[column] = (widths[column] ?? 0) - by
    excess -= by
  }
  shrink(last, preferredLastWidth)
  while (excess > 0) {
    const others = widths.slice(0, last)
    const [widest = 0, next = 0] = others.toSorted((a, b) => b - a)
    if (widest <= minWidth) break
    // Shrink to the width of the next widest column, or by one if they are equal.
    shrink(others.indexOf(widest), Math.max(minWidth, Math.min(widest - 1, next)))
  }
  shrink(last, minWidth)
  return widths
}

const statusStyles: ReadonlyMap<string, Style> = new Map([
  ['passing', 'green'],
  ['warning', 'yellow'],
  ['maintenance', 'yellow'],
  ['critical', 'red'],
  ['denied', 'red'],
])

/** Returns the layout for a table with a header row: it fits the terminal, and colors the status column. */
export const statusLayout = ({ width, color }: Pick<Io, 'width' | 'color'>, statusColumn: number): TableLayout => ({
  width,
  ...(color && {
    style: (row, column, text) => (row > 0 && column === statusColumn ? statusStyles.get(text) : undefined),
  }),
})
