import { MusterError, errorMessage } from '../../lib/errors.js'
import { LineMap } from '../../lib/syntax/line-map.js'
import { jsonBody } from '../../lib/json/dialects.js'
import { findJsonSyntaxError } from '../../lib/json/syntax-error-finder.js'
import { jsonExcess } from './json-limits.js'

/** Error for an invalid request body, in Consul's wording. The prefix depends on the endpoint. */
export class BodyError extends MusterError {
  readonly detail: string

  constructor(detail: string, hint?: string, prefix = 'Request decode failed: ') {
    super('HTTP_DECODE', prefix + detail, { status: 400, hint })
    this.detail = detail
  }
}

export const decodeFailed = (detail: string, hint?: string): MusterError => new BodyError(detail, hint)

/** Error for an invalid duration, in the wording of Go's time package. */
export const invalidDuration = (text: string): MusterError =>
  decodeFailed(`time: invalid duration ${JSON.stringify(text)}`)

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
