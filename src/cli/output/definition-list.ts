import { wrap } from './wrap.js'

const indent = '  '
const gap = '  '
/** The share of the terminal's width that a term may use and still have its description beside it. */
const maxTermShare = 0.4

/**
 * Formats terms, such as flags or example commands, with their descriptions in a second column. A longer term has its
 * description below it.
 */
export function definitionList(rows: readonly (readonly [term: string, text: string])[], width = Infinity): string {
  const lengths = rows.map(([term]) => term.length).filter(length => length <= width * maxTermShare)
  const termWidth = lengths.length === 0 ? indent.length : Math.max(...lengths)
  const textWidth = Math.max(1, width - indent.length - termWidth - gap.length)
  return rows
    .flatMap(([term, text]) => {
      const isBeside = term.length <= termWidth
      return [
        ...(isBeside ? [] : commandLines(term, width - indent.length)),
        ...wrap(text, textWidth).map((line, i) => (isBeside && i === 0 ? term : '').padEnd(termWidth) + gap + line),
      ]
    })
    .map(line => `${indent}${line}\n`)
    .join('')
}

const continuation = ' \\'

/** Breaks a command between its arguments, so that it still works when it is pasted into a shell. */
function commandLines(command: string, width: number): readonly string[] {
  if (command.length <= width) return [command]
  const lines: string[] = []
  let line = ''
  for (const word of command.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? []) {
    if (line === '') line = word
    else if (`${line} ${word}${continuation}`.length <= width) line += ` ${word}`
    else {
      lines.push(line + continuation)
      line = indent + word
    }
  }
  return [...lines, line]
}
