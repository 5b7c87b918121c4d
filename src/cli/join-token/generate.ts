import { MusterError } from '../../lib/errors.js'
import { readEncryptionKey } from '../../lib/tls/index.js'
import { formatJoinString, newJoinSecret } from '../../model/acl/join-string.js'
import type { CliCommand } from '../command.js'
import { readDataText } from '../input/data-argument.js'

export const command: CliCommand = {
  usage: 'join-token generate KEY',
  description:
    'Prints a new join token for client agents without contacting any agent, so that it can exist before the servers do. KEY is the encryption key or the join key; - reads it from stdin, and @FILE from a file. The token works once the servers declare it under acl.declared.join_tokens. It contains no address, so its agents need retry_join.',
  examples: [['muster join-token generate @encryption.key > web.token', 'for the secret_file of a declaration']],
  flags: [],
  async run(flags, io) {
    const [argument, ...others] = flags.positional
    if (argument === undefined || others.length > 0) throw new MusterError('USAGE', 'Specify one key.')
    const { servers } = readEncryptionKey((await readDataText(argument, io)).trim())
    io.out(`${formatJoinString({ server: false, ca: servers.publicKey, secret: newJoinSecret(), addresses: [] })}\n`)
    return 0
  },
}
