import { MusterError, errorMessage } from '../../lib/errors.js'
import { LineMap } from '../../lib/syntax/line-map.js'
import { jsonBody } from '../../lib/json/dialects.js'
import { findJsonSyntaxError } from '../../lib/json/syntax-error-finder.js'
import { jsonExcess } from './json-limits.js'

/** Error for an invalid request body, in Consul's wording. */
export const decodeFailed = (detail: string, hint?: string): MusterError => decodeError(defaultPrefix, detail, hint)

/** Error for an invalid duration, in the wording of Go's time package. */
export const invalidDuration = (text: string): MusterError =>
  decodeFailed(`time: invalid duration ${JSON.stringify(text)}`)

/** Runs `read` and replaces the default prefix of its decode errors with `prefix`. */
export function decodedAs<Value>(prefix: string, read: () => Value): Value {
  try {
    return read()
  } catch (error) {
    if (!(error instanceof MusterError) || !error.message.startsWith(defaultPrefix)) throw error
    throw decodeError(prefix, error.message.slice(defaultPrefix.length), error.hint)
  }
}

const defaultPrefix = 'Request decode failed: '

const decodeError = (prefix: string, detail: string, hint: string | undefined): MusterError =>
  new MusterError('HTTP_DECODE', `${prefix}${detail}`, { status: 400, ...(hint !== undefined && { hint }) })

/**
 * Parses a JSON request body.
 * @throws MusterError 400 with the line and column of the first syntax error, or if the body is nested too deeply or
 * has too many values
 */
export function parseJson(body: Buffer): unknown {
  const excess = jsonExcess(body)
  if (excess !== undefined) throw decodeFailed(`the body is too complex: ${excess}`)
  const source = body.toString('utf8')
  try {
    return JSON.parse(source)
  } catch (error) {
    const syntaxError = findJsonSyntaxError(source, jsonBody)
    if (syntaxError === 'empty') throw decodeFailed('EOF: the body is empty, JSON was expected')
    throw decodeFailed(
      syntaxError === undefined
        ? errorMessage(error)
        : `${new LineMap(source).label(syntaxError.at)} ${syntaxError.message}`,
    )
  }
}
