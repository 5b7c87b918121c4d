import { MusterError } from '../../lib/errors.js'
import { boolFlag, flagIsSet } from '../../lib/process/flags.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { pathSegment } from '../../lib/http/path-segment.js'

export const command: CliCommand = {
  usage: 'force-leave [options] NODE',
  description:
    'Removes a failed member from the cluster. Its node and services are removed from the catalog immediately. A member that is still alive rejoins automatically.',
  examples: [
    ['muster force-leave n3', 'mark the member as left'],
    ['muster force-leave -prune n3', 'also remove it from the member list'],
  ],
  flags: [
    boolFlag('prune', 'remove the member from the member list'),
    boolFlag('wan', 'look only among the WAN members, named NODE.DATACENTER'),
    ...clientFlags,
  ],
  async run(flags, io) {
    const [node, ...others] = flags.positional
    if (node === undefined || others.length > 0)
      throw new MusterError('USAGE', 'A single node name must be specified to force leave.')
    const client = await ApiClient.connect(flags, io)
    await client.put(`/v1/agent/force-leave/${pathSegment(node)}`, {
      prune: flagIsSet(flags, 'prune') ? '1' : undefined,
      wan: flagIsSet(flags, 'wan') ? '1' : undefined,
    })
    return 0
  },
}
