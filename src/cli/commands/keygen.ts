import { randomBytes } from 'node:crypto'
import { MusterError } from '../../common/errors.js'
import { flagValue } from '../../common/flags.js'
import { readEncryptionKey } from '../../tls/index.js'
import type { Command } from '../command.js'
import { readDataText } from '../data-argument.js'

/** `muster keygen`. */
export const command: Command = {
  usage: 'keygen [-join KEY]',
  description:
    'Prints a new random key of 32 bytes in base64, for "encrypt": agents that have the same key encrypt what they tell each other, and refuse everybody else. With -join it prints the join key of a key: client agents that have it as "encrypt" can be nothing but client agents.',
  examples: [
    ['muster keygen', 'a new key each time'],
    ['muster keygen -join - < key', 'the join key of the key in a file, which no list of processes shows'],
  ],
  flags: [
    {
      name: 'join',
      type: 'string',
      placeholder: 'KEY',
      help: 'print what client agents can be given instead of this key; - reads it from stdin, @FILE from a file',
    },
  ],
  async run(flags, io) {
    const source = flagValue(flags, 'join')
    if (source === undefined) {
      io.out(`${randomBytes(32).toString('base64')}\n`)
      return 0
    }
    const { joinKey, servers } = readEncryptionKey((await readDataText(source, io)).trim())
    if (servers.issuer === undefined) throw new MusterError('USAGE', 'this is a join key already')
    io.out(`${joinKey}\n`)
    return 0
  },
}
