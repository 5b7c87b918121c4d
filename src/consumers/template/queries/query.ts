import { fail, toText } from '../../../lib/go-template/index.js'
import { unclassified, type DataRead } from '../../../model/consumers/templates.js'

/** One input of a template: an API request or a local file. Queries with the same `path` share their result. */
export interface TemplateQuery<Result = unknown> {
  /** The name of the function, and its argument as a byte string, for messages. */
  readonly kind: string
  readonly argument: string
  /** The request path and query string, or the absolute path of the file. */
  readonly path: string
  readonly reads: readonly DataRead[]
  /** Milliseconds between requests, for endpoints that do not support blocking. */
  readonly pollInterval?: number
  /** Converts the response body ('' for a 404) or the file's bytes. */
  readonly parse: (body: string) => Result
}

/** Matches the optional `?OPTIONS`, `@DATACENTER` and `~NEAR` of an argument. */
export const scopePattern = String.raw`(?:\?(?<options>[\w=&-]+))?(?:@(?<dc>[\w.-]+))?`
export const nearPattern = String.raw`(?:~(?<near>[\w.-]+))?`

export type ArgumentParts = Readonly<Record<string, string | undefined>>

/** Far longer than any key, name or path. */
const maxArgumentBytes = 4096

/** Decodes an argument that names something. @throws TemplateError */
export const argumentText = (argument: string): string =>
  argument.length > maxArgumentBytes ? fail(`the argument is longer than ${maxArgumentBytes} bytes`) : toText(argument)

/** Splits an argument into the named groups of a pattern. @throws TemplateError */
export const partsOf = (argument: string, pattern: RegExp, form: string): ArgumentParts =>
  pattern.exec(argumentText(argument))?.groups ?? fail('the query is not valid', `write ${form}`)

const placeholder = '_name_'

/**
 * Like {@link partsOf}, for a pattern with a `name`. A name from the catalog may contain any character, even the dot
 * that ends a tag, so one of `knownNames` is taken as it is.
 */
export function partsWithName(
  argument: string,
  pattern: RegExp,
  form: string,
  knownNames: readonly string[],
): ArgumentParts {
  for (const name of knownNames.filter(one => /[^\w-]/.test(one) && argument.includes(one)))
    for (const at of [argument.indexOf(name), argument.lastIndexOf(name)]) {
      const rest = argument.slice(0, at) + placeholder + argument.slice(at + name.length)
      const parts = pattern.exec(argumentText(rest))?.groups
      if (parts?.name === placeholder) return { ...parts, name: argumentText(name) }
    }
  return partsOf(argument, pattern, form)
}

const optionNames = ['ns', 'partition', 'peer', 'sameness-group']

/** Returns the path and the reads of a request with the options, datacenter and `near` of an argument. */
export function request(
  path: string,
  { options, dc, near }: ArgumentParts,
  reads: readonly DataRead[],
  parameters: Readonly<Record<string, string>> = {},
): Pick<TemplateQuery, 'path' | 'reads'> {
  const search = new URLSearchParams(options)
  for (const name of search.keys())
    if (!optionNames.includes(name))
      fail('the query has an unknown option', `the options are ${optionNames.join(', ')}`)
  for (const [name, value] of Object.entries({ dc, near, ...parameters }))
    if (value !== undefined) search.set(name, value)
  return {
    path: search.size === 0 ? path : `${path}?${search.toString()}`,
    reads: dc === undefined ? reads : [...reads, unclassified],
  }
}

export const parseBody = (body: string): unknown => (body === '' ? null : JSON.parse(body))
