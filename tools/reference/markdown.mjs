// Markdown helpers whose output renders the same on GitHub and on the documentation site.

/** Formats inline code. */
export const code = text => `\`${text}\``

/** Formats a table of Markdown cells, omitting empty columns. */
export function table(head, rows) {
  const used = head.flatMap((_, at) => (rows.some(row => row[at] !== '') ? [at] : []))
  const pick = cells => used.map(at => cells[at] ?? '')
  return [pick(head), used.map(() => '---'), ...rows.map(pick)]
    .map(cells => `| ${cells.map(cell => cell.replaceAll('|', '\\|')).join(' | ')} |`.replaceAll(/ +\|/g, ' |'))
    .join('\n')
}

/** Formats a fenced code block. */
export const fenced = (language, text) => `\`\`\`${language}\n${text.trimEnd()}\n\`\`\``

/** Escapes plain text, such as command help, for use in Markdown. */
export const plain = text => text.replaceAll(/[<*[\]]/g, '\\$&').replaceAll('{{', '&#123;&#123;')

/** Returns the anchor of a heading. Portable only for headings that contain nothing but words. */
export const anchor = heading => `#${heading.toLowerCase().replaceAll(' ', '-')}`

/** A link to a heading of the same page. */
export const toHeading = (text, heading = text) => `[${text}](${anchor(heading)})`

/** Joins the items of a list in a sentence: "a, b and c". */
export const listed = items => [items.slice(0, -1).join(', '), items.at(-1)].filter(Boolean).join(' and ')

/** Merges the rows, each a name and a description, that have the same description. */
export const mergedRows = rows =>
  [...new Set(rows.map(([, text]) => text))].map(text => [
    rows
      .filter(([, other]) => other === text)
      .map(([name]) => name)
      .join(', '),
    text,
  ])

/** Joins blocks with blank lines, omitting empty ones. */
export const blocks = (...parts) => parts.flat().filter(Boolean).join('\n\n')
