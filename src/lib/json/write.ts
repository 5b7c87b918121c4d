import { isObject } from '../data/plain-data.js'

/**
 * Like `JSON.stringify`, but also writes bigint values with all their digits.
 * @param indent indentation per level; '' for a single line
 */
export const jsonText = (value: unknown, indent = ''): string => stringify(value, indent, indent === '' ? '' : '\n')

/** @param line the line break and indentation for this depth */
function stringify(value: unknown, indent: string, line: string): string {
  if (typeof value === 'bigint') return String(value)
  if (!Array.isArray(value) && !isObject(value)) return JSON.stringify(value ?? null)
  const inner = line + indent
  const colon = indent === '' ? ':' : ': '
  const [open, close, items] = Array.isArray(value)
    ? ['[', ']', value.map(item => stringify(item, indent, inner))]
    : [
        '{',
        '}',
        Object.entries(value)
          .filter(([, item]) => item !== undefined)
          .map(([name, item]) => `${JSON.stringify(name)}${colon}${stringify(item, indent, inner)}`),
      ]
  return items.length === 0 ? open + close : open + inner + items.join(`,${inner}`) + line + close
}
