import { isSpace } from '../syntax/space.js'
import { depthLimit } from '../syntax/syntax-problem.js'

/** The syntax rules of a JSON dialect, and how much input its errors may quote. */
export interface JsonDialect {
  /** As worded in messages. */
  readonly inputName: string
  /** The expected top-level value, as worded in messages. */
  readonly root: '"{"' | 'a value'
  /**
   * Whether errors include hints and quote words from the input. Off for requests, which may contain secrets and whose
   * errors may be logged.
   */
  readonly explains: boolean
  readonly isSpace: (unit: number) => boolean
  readonly hasComments: boolean
  readonly isQuote: (unit: number) => boolean
  /** Sticky pattern for an unquoted key. If omitted, keys must be quoted. */
  readonly bareKey?: RegExp
  readonly number: RegExp
  /** Matches an escape sequence, starting at its backslash. */
  readonly escape: RegExp
  /** Whether strings may contain unescaped control characters other than line breaks. */
  readonly hasControls: boolean
  readonly hasTrailingCommas: boolean
  readonly maxDepth: number
}

/** A config file: one JSON5 object. */
export const json5File: JsonDialect = {
  inputName: 'file',
  root: '"{"',
  explains: true,
  isSpace,
  hasComments: true,
  isQuote: unit => unit === 0x22 || unit === 0x27,
  bareKey: /(?:[$_\p{ID_Start}]|\\u[0-9a-f]{4})(?:[$\u200c\u200d\p{ID_Continue}]|\\u[0-9a-f]{4})*/iuy,
  number: /^[+-]?(?:Infinity|NaN|0x[0-9a-f]+|(?:0|[1-9]\d*)(?:\.\d*)?(?:e[+-]?\d+)?|\.\d+(?:e[+-]?\d+)?)$/i,
  escape: /\\(?:x[0-9a-f]{2}|u[0-9a-f]{4}|0(?!\d)|\r\n|[^xu0-9])/iy,
  hasControls: true,
  hasTrailingCommas: true,
  maxDepth: depthLimit,
}

/** A request body: any RFC 8259 JSON value. Nesting depth is checked beforehand. */
export const jsonBody: JsonDialect = {
  inputName: 'body',
  root: 'a value',
  explains: false,
  isSpace: unit => unit === 0x20 || unit === 0x09 || unit === 0x0a || unit === 0x0d,
  hasComments: false,
  isQuote: unit => unit === 0x22,
  number: /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/,
  escape: /\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})/y,
  hasControls: false,
  hasTrailingCommas: false,
  maxDepth: Infinity,
}
