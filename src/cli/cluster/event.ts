import { jsonOf } from '../../api-client/response.js'
import { MusterError } from '../../lib/errors.js'
import { flagValue, selectorFlag, stringFlag } from '../../lib/process/flags.js'
import type { EventJson } from '../../model/api/data.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'

export const command: CliCommand = {
  usage: 'event [options] [PAYLOAD]',
  description:
    'Fires an event to all agents in the datacenter, or to those that match the filters. "muster watch -type=event" and configured watches receive it.',
  examples: [
    ['muster event -name=deploy 1.4.2', 'with a payload, to all agents'],
    ['muster event -name=restart -service=web -tag=blue', 'to agents that run the service with that tag'],
  ],
  flags: [
    stringFlag('name', 'NAME', 'name of the event (required)'),
    selectorFlag('node', 'REGEXP', 'only for agents whose node name matches'),
    selectorFlag('service', 'REGEXP', 'only for agents that run a service whose id matches'),
    selectorFlag('tag', 'REGEXP', 'with -service: only where one of its tags matches'),
    formatFlag,
    ...clientFlags,
    ...serverFlags,
  ],
  async run(flags, io) {
    const name = flagValue(flags, 'name') ?? ''
    const [payload = '', ...more] = flags.positional
    if (name === '') throw new MusterError('USAGE', 'the event needs a name: -name=NAME')
    if (more.length > 0)
      throw new MusterError('USAGE', `too many arguments: ${more.join(' ')}`, {
        hint: 'quote a payload that contains spaces',
      })
    const filters = {
      node: flagValue(flags, 'node'),
      service: flagValue(flags, 'service'),
      tag: flagValue(flags, 'tag'),
    }
    if (filters.tag !== undefined && filters.service === undefined)
      throw new MusterError('USAGE', 'Cannot provide tag filter without service filter', {
        hint: 'add -service=REGEXP',
      })
    const json = wantsJson(flags)
    const client = await ApiClient.connect(flags, io)
    // As in Consul's CLI, fail before firing the event if the token cannot read the agent.
    await client.get('/v1/agent/self')
    const response = await client.request('PUT', `/v1/event/fire/${encodeURIComponent(name)}`, filters, payload)
    const event = jsonOf<EventJson>(response)
    if (json) printJson(io, event)
    else io.out(`Event ID: ${event.ID}\n`)
    return 0
  },
}
