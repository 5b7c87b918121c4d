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

/** A column of sentences is not wrapped to less than this width. */
const minTextWidth = 24
const gap = '  '
const continuation = '    '

/**
 * Formats left-aligned columns separated by two spaces, with a newline after each row. Control characters are escaped
 * so that a cell cannot forge a row. In a terminal, cells wrap between words, and the columns that still do not fit
 * follow on an indented line.
 */
export function table(rows: readonly (readonly string[])[], { width = Infinity, style }: TableLayout = {}): string {
  const cells = rows.map(row => row.map(printable))
  const widths = fitted(cells, width)
  const formatRow = (row: readonly string[], y: number): string => {
    const columns = row.slice(0, widths.length).map((cell, x) => wrap(cell, widths[x] ?? 0))
    const formatLine = (index: number): string => {
      const parts = columns.map((lines, x) => {
        const text = lines[index] ?? ''
        const cellStyle = style?.(y, x, row[x] ?? '')
        const padding = x === columns.length - 1 ? '' : ' '.repeat((widths[x] ?? 0) - text.length)
        return (cellStyle === undefined || text === '' ? text : styled(cellStyle, text)) + padding
      })
      return `${parts.join(gap)}\n`
    }
    const height = Math.max(1, ...columns.map(lines => lines.length))
    const rest = row.slice(widths.length)
    const below = rest.every(cell => ['', '-'].includes(cell))
      ? []
      : wrap(rest.join(gap), Math.max(1, width - continuation.length))
    return [
      ...Array.from({ length: height }, (_, index) => formatLine(index)),
      ...below.map(line => `${continuation}${line}\n`),
    ].join('')
  }
  return cells.map(formatRow).join('')
}

function columnMaxima(cells: readonly (readonly string[])[], measure: (cell: string) => number): readonly number[] {
  const maxima: number[] = []
  for (const row of cells)
    row.forEach((cell, x) => {
      maxima[x] = Math.max(maxima[x] ?? 0, measure(cell))
    })
  return maxima
}

/** Returns the widths of the columns that fit side by side. Spare room goes to the leftmost ones. */
function fitted(cells: readonly (readonly string[])[], width: number): readonly number[] {
  const natural = columnMaxima(cells, cell => cell.length)
  const total = (widths: readonly number[]): number => widths.reduce((sum, one) => sum + one + gap.length, -gap.length)
  if (total(natural) <= width) return natural
  // An address or an ID stays whole. Only a word that needs more than half of the terminal is broken.
  const minima = columnMaxima(cells, cell => {
    const longestWord = cell.split(' ').reduce((max, word) => Math.max(max, word.length), 0)
    return Math.min(Math.ceil(width / 2), Math.max(longestWord, Math.min(cell.length, minTextWidth)))
  })
  const shown = minima.filter((_, x) => x === 0 || total(minima.slice(0, x + 1)) <= width)
  let spare = width - total(shown)
  return shown.map((minimum, x) => {
    const extra = Math.min(spare, (natural[x] ?? 0) - minimum)
    spare -= extra
    return minimum + extra
  })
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
