import { jsonOf } from '../../api-client/response.js'
import { boolFlag, flagIsSet, flagValue, intFlag, selectorFlag, stringFlag } from '../../lib/process/flags.js'
import type { CreatedJoinTokenJson } from '../../model/api/acl.js'
import { clientFlags } from '../api/client-settings.js'
import { ApiClient } from '../api/client.js'
import type { CliCommand } from '../command.js'
import { flagDuration } from '../input/flag-values.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'

export const command: CliCommand = {
  usage: 'join-token create [options]',
  description:
    'Creates a join token and prints only its string. A machine that joins with it gets the key and ACL tokens of its own. The string is a secret, and is not shown again. That of a server is as powerful as the encryption key.',
  examples: [
    ['muster join-token create', 'for any number of client agents, within 24 hours'],
    ['muster join-token create -server', 'for one server, within an hour'],
    ['muster join-token create -ttl=0 -ephemeral -node-prefix=web- -service=web', 'for a launch template'],
    ['muster join-token create -node=db1', 'to replace the machine db1'],
  ],
  flags: [
    boolFlag('server', 'add servers instead of client agents'),
    stringFlag('ttl', 'DURATION', 'how long it is valid; 0 for ever (default 24h; with -server 1h, at most 24h)'),
    intFlag('uses', 'how many machines it adds; 0 for any number (default 0; with -server or -node 1)'),
    selectorFlag('node-prefix', 'PREFIX', 'accept only node names that start with this'),
    selectorFlag('node', 'NAME', 'accept only this node name, even if a machine that has stopped has it'),
    stringFlag('service', 'NAME', "let the machine's files register only this service (default: all)", {
      rejectsEmpty: true,
      repeatable: true,
    }),
    boolFlag('ephemeral', "delete a machine's tokens when it is removed from the member list"),
    stringFlag('description', 'TEXT', 'shown by "muster join-token list"'),
    formatFlag,
    ...clientFlags,
  ],
  rejectsArguments: true,
  async run(flags, io) {
    const json = wantsJson(flags)
    const ttl = flagValue(flags, 'ttl')
    const uses = flagValue(flags, 'uses')
    flagDuration(flags, 'ttl', { hint: 'write 30m, 24h or 720h' })
    const client = await ApiClient.connect(flags, io)
    const request = {
      Server: flagIsSet(flags, 'server'),
      TTL: ttl,
      Uses: uses === undefined ? undefined : Number(uses),
      Node: flagValue(flags, 'node'),
      NodePrefix: flagValue(flags, 'node-prefix'),
      Services: flags.values.get('service'),
      Ephemeral: flagIsSet(flags, 'ephemeral'),
      Description: flagValue(flags, 'description'),
    }
    const token = jsonOf<CreatedJoinTokenJson>(await client.put('/v1/acl/join-token', {}, request))
    if (json) printJson(io, token)
    else io.out(`${token.Token}\n`)
    return 0
  },
}
