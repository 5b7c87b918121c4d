import { parseExactly, readUint64 } from '../../lib/data/big-numbers.js'
import type { Reader } from './decode.js'
import { decodeFailed, parseJson } from './json-body.js'

/**
 * Decodes a JSON body without rounding integers, for readers that use {@link uint64}.
 * @throws MusterError 400
 */
export function decodeExactly<Value>(body: Buffer, reader: Reader<Value>): Value {
  // Validate first with the parser that reports error positions.
  parseJson(body)
  return reader(parseExactly(body.toString('utf8')), '')
}

/** Reads an unsigned 64-bit integer. Use it with {@link decodeExactly}. */
export const uint64: Reader<bigint> = (value, where) => {
  const read = readUint64(value)
  if (read === undefined) throw decodeFailed(`${where}: expected a whole number from 0 to ${0xffff_ffff_ffff_ffffn}`)
  return read
}
