import { printable } from '../../lib/text/printable.js'
import type { Io } from './io.js'
import { styled, type Style } from './style.js'

/** By default, a table is as wide as its content and has no colors. */
export interface TableLayout {
  /**
   * Terminal width in columns. Cells that do not fit are truncated with an ellipsis. Undefined (a file or pipe)
   * disables truncation.
   */
  readonly width?: number | undefined
  /** Returns the style of a cell. Undefined disables colors. */
  readonly style?: ((row: number, column: number, text: string) => Style | undefined) | undefined
}

/** Minimum column widths. In a narrower terminal, lines wrap instead of being truncated further. */
const minWidths = { last: 24, other: 8 }
const gap = '  '
const ellipsis = '…'

/**
 * Formats left-aligned columns separated by two spaces, with a newline after each row. Control characters are escaped
 * so that each cell stays on one line.
 */
export function table(rows: readonly (readonly string[])[], { width, style }: TableLayout = {}): string {
  const cells = rows.map(row => row.map(printable))
  const widths = fitted(naturalWidths(cells), width)
  return cells
    .map(
      (row, y) =>
        `${row
          .map((cell, x) => {
            const last = x === row.length - 1
            const max = widths[x] ?? 0
            const text = last && width === undefined ? cell : truncate(cell, max)
            const cellStyle = style?.(y, x, cell)
            return (
              (cellStyle === undefined || text === '' ? text : styled(cellStyle, text))
              + (last ? '' : ' '.repeat(max - text.length))
            )
          })
          .join(gap)}\n`,
    )
    .join('')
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
  shrink(last, minWidths.last)
  while (excess > 0) {
    const others = widths.slice(0, last)
    const [widest = 0, next = 0] = others.toSorted((a, b) => b - a)
    if (widest <= minWidths.other) break
    // Shrink to the width of the next widest column, or by one if they are equal.
    shrink(others.indexOf(widest), Math.max(minWidths.other, Math.min(widest - 1, next)))
  }
  return widths
}

const truncate = (text: string, max: number): string => (text.length <= max ? text : text.slice(0, max - 1) + ellipsis)

const statusStyles: ReadonlyMap<string, Style> = new Map([
  ['passing', 'green'],
  ['warning', 'yellow'],
  ['critical', 'red'],
  ['denied', 'red'],
])

/** Returns the layout for a table with a header row: it fits the terminal, if any, and colors the status column. */
export const statusLayout = ({ width, color }: Pick<Io, 'width' | 'color'>, statusColumn: number): TableLayout => ({
  width,
  ...(color && {
    style: (row, column, text) => (row > 0 && column === statusColumn ? statusStyles.get(text) : undefined),
  }),
})
