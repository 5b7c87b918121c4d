const size = { width: 890, labels: 400, row: 22, top: 40, plot: 420 }
/** The axis is logarithmic, so that half and twice are equally far from 1. */
const ticks = [0.25, 1, 4, 16, 64, 256]
const lowest = 1 / 16
const highest = 1024

const xOf = (ratio: number): number =>
  Math.round(
    size.labels
      + (size.plot * Math.log(Math.min(highest, Math.max(lowest, ratio)) / lowest)) / Math.log(highest / lowest),
  )

const escaped = (text: string): string => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')

/** Draws one bar per ratio, from 1 to its value. */
export function ratioChart(title: string, bars: readonly { readonly label: string; readonly ratio: string }[]): string {
  const height = size.top + (bars.length + 1) * size.row
  const text = (x: number, y: number, anchor: string, content: string): string =>
    `<text x="${x}" y="${y}" text-anchor="${anchor}">${escaped(content)}</text>`
  const grid = ticks.flatMap(tick => [
    `<path d="M${xOf(tick)} ${size.top}V${height - size.row}" stroke="${tick === 1 ? '#333' : '#ddd'}"/>`,
    text(xOf(tick), height - 6, 'middle', `${tick}×`),
  ])
  const rows = bars.flatMap(({ label, ratio }, at) => {
    const y = size.top + at * size.row
    const x = xOf(Number(ratio))
    const one = xOf(1)
    const fill = x < one ? '#c2410c' : '#1d4ed8'
    return [
      text(size.labels - 10, y + 15, 'end', label),
      `<rect x="${Math.min(x, one)}" y="${y + 4}" width="${Math.abs(x - one)}" height="14" fill="${fill}"/>`,
      text(Math.max(x, one) + 6, y + 15, 'start', `${ratio}×`),
    ]
  })
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${size.width} ${height}" font-family="sans-serif" font-size="13">`,
    `<rect width="100%" height="100%" fill="#fff"/>`,
    text(size.width / 2, 22, 'middle', title),
    ...grid,
    ...rows,
    '</svg>\n',
  ].join('\n')
}
