// Writes a configuration in each syntax, so that a test can paste the text of a hint into it.
import { validateText, type ConfigFormat, type Diagnostic } from '../../src/config/index.js'
import { readContent } from '../../src/config/read/content.js'
import { isObject, type Fields } from '../../src/lib/data/plain-data.js'

/** Text that is written into a file as it is. */
export class Pasted {
  constructor(readonly text: string) {}
}

function write(value: unknown, member: (key: string, value: string) => string, separator: string): string {
  const inner = (item: unknown): string => write(item, member, separator)
  if (value instanceof Pasted) return value.text
  if (Array.isArray(value)) return `[${value.map(inner).join(', ')}]`
  if (!isObject(value)) return JSON.stringify(value)
  const members = Object.entries(value).filter(([, item]) => item !== undefined)
  return `{\n${members.map(([key, item]) => member(key, inner(item))).join(separator)}\n}`
}

const bare = (key: string): string => (/^[a-z_]\w*$/i.test(key) ? key : JSON.stringify(key))

export interface File {
  readonly text: string
  readonly format: ConfigFormat
}

export const syntaxes: Readonly<Record<string, (config: Fields) => File>> = {
  // The agent would accept JSON5 in a .json file, but other programs do not.
  JSON: config => {
    const text = write(config, (key, value) => `${JSON.stringify(key)}: ${value}`, ',\n')
    JSON.parse(text)
    return { text, format: 'json' }
  },
  JSON5: config => ({ text: write(config, (key, value) => `${bare(key)}: ${value}`, ',\n'), format: 'json' }),
  HCL: config => ({ text: write(config, (key, value) => `${bare(key)} = ${value}`, '\n').slice(1, -1), format: 'hcl' }),
}

export const diagnosticsOf = ({ text, format }: File): readonly Diagnostic[] =>
  validateText('file', text, format).diagnostics

export const hintsOf = (file: File): string =>
  diagnosticsOf(file)
    .flatMap(({ hint }) => hint ?? [])
    .join('\n')

/** The values of a file, with canonical keys. */
export const valuesOf = ({ text, format }: File): unknown => readContent('file', text, format).written
