import { randomBytes } from 'node:crypto'
import { MusterError } from '../../lib/errors.js'
import { flagValue, stringFlag } from '../../lib/process/flags.js'
import { readEncryptionKey } from '../../lib/tls/index.js'
import type { CliCommand } from '../command.js'
import { readDataText } from '../input/data-argument.js'

export const command: CliCommand = {
  usage: 'keygen [-join KEY]',
  description:
    'Prints a new random 32-byte key in base64 for the "encrypt" setting. Agents with the same key encrypt their traffic and reject all other peers. With -join, prints the join key derived from a key: an agent that has it as "encrypt" can only be a client agent.',
  examples: [
    ['muster keygen', 'a new key each time'],
    ['muster keygen -join - < key', 'read the key from a file so that it does not appear in the process list'],
  ],
  flags: [
    stringFlag(
      'join',
      'KEY',
      'print the join key that client agents can use instead of this key; - reads it from stdin, @FILE from a file',
    ),
  ],
  rejectsArguments: 'to derive a join key from a key, write -join=KEY',
  async run(flags, io) {
    const source = flagValue(flags, 'join')
    if (source === undefined) {
      io.out(`${randomBytes(32).toString('base64')}\n`)
      return 0
    }
    const { joinKey, servers } = readEncryptionKey((await readDataText(source, io)).trim())
    if (servers.issuer === undefined) throw new MusterError('USAGE', 'this is already a join key')
    io.out(`${joinKey}\n`)
    return 0
  },
}
