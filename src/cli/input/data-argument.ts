import fs from 'node:fs'
import path from 'node:path'
import { readAtMost } from '../../lib/data/read-at-most.js'
import { decodeBase64 } from '../../lib/text/base64.js'
import { decodeText } from '../../lib/text/decode-text.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import type { Io } from '../output/io.js'

/**
 * Resolves a DATA argument: `@file` reads a file, `-` reads stdin, and anything else is literal.
 * @throws MusterError CLI_DATA
 */
export async function readData(argument: string, io: Io): Promise<Buffer> {
  if (argument === '-') return readAtMost(io.stdin, Infinity)
  if (!argument.startsWith('@')) return Buffer.from(argument)
  const file = path.resolve(io.cwd, argument.slice(1))
  try {
    return await fs.promises.readFile(file)
  } catch (cause) {
    throw new MusterError('CLI_DATA', `the data in ${file} cannot be read: ${errorMessage(cause)}`, { cause })
  }
}

/** A DATA argument as text. @throws MusterError CLI_DATA, ENCODING */
export const readDataText = async (argument: string, io: Io): Promise<string> =>
  decodeText(
    await readData(argument, io),
    argument === '-' ? 'standard input' : argument.startsWith('@') ? argument.slice(1) : 'the argument',
  )

/** Decodes base64, ignoring whitespace. Returns undefined for invalid input. */
export const unwrapBase64 = (text: string): Buffer | undefined => decodeBase64(text.replace(/\s/g, ''))
