import { isUtf8 } from 'node:buffer'
import { existsSync, readFileSync } from 'node:fs'
import { MusterError } from '../../lib/errors.js'

const rawArguments = '/proc/self/cmdline'

/**
 * Node.js replaces invalid UTF-8 in arguments by U+FFFD. On Linux the original bytes tell that apart from a U+FFFD that
 * the user wrote.
 * @throws MusterError ENCODING naming the position of the argument, which may be a secret
 */
export function checkArgumentEncoding(argv: readonly string[]): void {
  const at = argv.findIndex(argument => argument.includes('\ufffd'))
  if (at < 0 || !existsSync(rawArguments) || isUtf8(readFileSync(rawArguments))) return
  throw new MusterError('ENCODING', `argument ${at + 1} of the command is not UTF-8`, {
    hint: 'use a UTF-8 locale; pass a binary value as @FILE or on standard input',
  })
}
