import { nearest } from '../../../lib/text/nearest.js'
import { quote } from '../../read/key-diagnostic.js'
import type { Entry } from './entries.js'
import { steps, TemplateError } from './steps.js'

/** Evaluates a template against a machine's addresses. Returns '' if none match. */
export type Template = (entries: readonly Entry[]) => string

interface Call {
  readonly name: string
  readonly args: readonly string[]
}

const token = /\s*(?:"((?:[^"\\]|\\.)*)"|`([^`]*)`|([+-]?\d+)|([A-Za-z_]\w*)|(\|)|(\S))/y

/** Maximum template length, ample for one line of a file. */
const maxTemplateLength = 2000

/**
 * Compiles the text between `{{` and `}}`: either one function that returns a string, or a pipeline that starts with
 * interfaces and ends with a string.
 * @throws TemplateError
 */
export function compileTemplate(source: string): Template {
  rejectControlStructures(source.slice(0, maxTemplateLength))
  const calls = read(source.slice(0, maxTemplateLength))
  const first = calls[0]
  if (first === undefined) throw new TemplateError('the template {{ }} is empty', 'write e.g. {{ GetPrivateIP }}')
  let entries = (all: readonly Entry[]): readonly Entry[] => all
  for (const [i, call] of calls.entries()) {
    const step = steps.get(call.name) ?? unknown(call.name)
    const [one = '', two = ''] = call.args
    if (call.args.length !== step.takes)
      throw new TemplateError(
        `${call.name} takes ${countOf(step.takes)}, found ${call.args.length}`,
        'put each argument in double quotes, separated by spaces',
      )
    const begins = step.kind === 'source' || step.kind === 'whole'
    if (begins !== (i === 0))
      throw new TemplateError(
        begins ? `${call.name} must come first in a template` : `${call.name} must follow a "|"`,
        'write e.g. {{ GetPrivateInterfaces | sort "default" | attr "address" }}',
      )
    if (step.kind === 'whole' || step.kind === 'text') {
      if (i < calls.length - 1)
        throw new TemplateError(
          `${call.name} returns a string, so it must come last`,
          `remove what follows ${call.name}`,
        )
      const before = entries
      const give = step.make(one, two)
      return all => give(before(all))
    }
    const before = entries
    const filter = step.make(one, two)
    entries = all => filter(before(all))
  }
  throw new TemplateError(
    'the template returns interfaces instead of a string',
    'add | attr "address", or | join "address" " "',
  )
}

function rejectControlStructures(source: string): void {
  const code = source.replace(/"(?:[^"\\]|\\.)*"|`[^`]*`/g, '""')
  const [found] = /^(?:if|else|end|range|with|define|block|template)\b|\$\w*|\(/.exec(code) ?? []
  if (found === undefined) return
  throw new TemplateError(
    `control structures, variables and parentheses are not supported in address templates, found ${quote(found)}`,
    'use a pipeline, e.g. {{ GetAllInterfaces | include "name" "eth0" | limit 1 | attr "address" }}',
  )
}

const countOf = (arguments_: number): string =>
  arguments_ === 0 ? 'no argument' : arguments_ === 1 ? 'one argument' : `${arguments_} arguments`

function unknown(name: string): never {
  const near = nearest(name, [...steps.keys()])
  throw new TemplateError(
    `${quote(name)} is not a template function`,
    near === undefined ? `the functions are ${[...steps.keys()].join(', ')}` : `did you mean ${near}?`,
  )
}

function read(source: string): readonly Call[] {
  const calls: { name: string; args: string[] }[] = []
  let open: { name: string; args: string[] } | undefined
  token.lastIndex = 0
  const text = source.trimEnd()
  while (token.lastIndex < text.length) {
    const [, quoted, raw, number, name, bar, other] = token.exec(text) ?? []
    if (bar !== undefined && open !== undefined) open = undefined
    else if (name !== undefined && open === undefined) calls.push((open = { name, args: [] }))
    else if (open !== undefined && other === undefined && bar === undefined && name === undefined)
      open.args.push(quoted?.replace(/\\(.)/g, '$1') ?? raw ?? number ?? '')
    else
      throw new TemplateError(
        `template syntax error at ${quote(name ?? bar ?? other ?? quoted ?? raw ?? number ?? '')}`,
        'write functions with "|" between them, and their arguments in double quotes',
      )
  }
  if (calls.length > 0 && open === undefined)
    throw new TemplateError('the template ends with "|"', 'add | attr "address", or remove the "|"')
  return calls
}
