import { MusterError } from '../errors.js'
import { LineMap, type LineColumn } from '../syntax/line-map.js'
import { didYouMean, withHint } from '../text/hint.js'
import { nearest } from '../text/nearest.js'
import { toText } from './bytes.js'

/** A template's text as a byte string, and its name for messages. */
export interface TemplateText {
  readonly name: string
  readonly bytes: string
}

/** One pass of a `range`. `position` counts from 1. */
export interface Iteration {
  readonly position: number
  readonly key: unknown
  readonly element: unknown
}

export type TemplatePosition = LineColumn & { readonly file: string }

/**
 * A syntax or execution error. Messages quote names from the template but never the values that it works on, which may
 * be secret. Functions throw it without a position, and the engine adds that of the call.
 */
export class TemplateError extends MusterError {
  at: TemplatePosition | undefined
  /** The function that failed, if any. */
  callee: string | undefined
  /** Where the enclosing ranges were. This is data, so the message does not have it. */
  iterations: readonly Iteration[] = []

  constructor(message: string, hint?: string) {
    super('TEMPLATE', message, { hint })
  }

  /** Sets the position, unless an inner call already has. */
  locate(source: TemplateText, offset: number): this {
    if (this.at !== undefined) return this
    const before = toText(source.bytes.slice(0, offset))
    this.at = { file: source.name, ...new LineMap(before).position(before.length) }
    return this
  }

  /** `web.ctmpl:3:9: message (hint)` */
  get text(): string {
    const where = this.at === undefined ? '' : `${this.at.file}:${this.at.line}:${this.at.column}: `
    return `${where}${withHint(this.message, this.hint)}`
  }
}

/** Throws a {@link TemplateError}, for use in expressions. */
export function fail(message: string, hint?: string): never {
  throw new TemplateError(message, hint)
}

/** Returns a hint with the candidate that `name` probably misspells. */
export function suggest(name: string, candidates: Iterable<string>): string | undefined {
  const near = name.length > 64 ? undefined : nearest(name, [...candidates].slice(0, 1000))
  return near === undefined ? undefined : didYouMean(toText(near))
}

/** Quotes a piece of the template for a message. */
export const quoted = (bytes: string): string =>
  // A part of a secret would not be recognized and masked.
  bytes.length > 64 ? `(${bytes.length} bytes)` : JSON.stringify(toText(bytes))
