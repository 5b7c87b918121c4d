import { successful } from '../../api-client/response.js'
import { MusterError } from '../../lib/errors.js'
import { isJoinString, joinTokenId, parseJoinString } from '../../model/acl/join-string.js'
import { clientFlags } from '../api/client-settings.js'
import { ApiClient } from '../api/client.js'
import type { CliCommand } from '../command.js'
import { readDataText } from '../input/data-argument.js'

export const command: CliCommand = {
  usage: 'join-token revoke [options] ID',
  description:
    'Deletes a join token, given its ID or its string; - reads that from stdin, and @FILE from a file. The machines that have joined with it stay: "muster remove" removes one.',
  examples: [
    ['muster join-token revoke 5c0b6b1e9a2f', 'an ID from "muster join-token list"'],
    ['muster join-token revoke @join.token', 'the token in this file'],
  ],
  flags: clientFlags,
  async run(flags, io) {
    const [argument, ...others] = flags.positional
    if (argument === undefined || others.length > 0) throw new MusterError('USAGE', 'Specify one join token.')
    const text = (await readDataText(argument, io)).trim()
    const id = isJoinString(text) ? joinTokenId(parseJoinString(text).secret) : text
    const client = await ApiClient.connect(flags, io)
    successful(await client.request('DELETE', `/v1/acl/join-token/${encodeURIComponent(id)}`))
    io.out(`Revoked the join token ${id}.\n`)
    return 0
  },
}
