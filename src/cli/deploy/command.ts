import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { formatFlag } from '../output/format.js'
import { deployFlags, readOptions } from './options.js'

const addressHint = 'name an agent of the cluster with -http-addr or MUSTER_HTTP_ADDR'

export const command: CliCommand = {
  usage: 'deploy [options] [COMMIT]',
  description:
    'Copies `common/` and `hosts/NAME/` of a git commit (default HEAD) to the machine of each node NAME, in stages. Each change reaches one machine first, and the next stage starts once its checks have succeeded. It stops before it removes the last healthy instance of a service, a tag or a declared query, unless -allow-removal or the commit trailer `Allow-Removal: NAME` permits that. Only one deployment runs at a time, and none is rolled back by itself. It runs the installed `git`, `rsync` and `ssh`. With ACLs, it needs `agent:read`, `node:read` and `service:read` on all names, `session:write` on the node of the agent, and `key:write` on `muster/deploy/.lock`.',
  exits: [
    [0, 'every host that is not skipped runs the commit; with -dry-run, nothing stops the deployment'],
    [1, 'the commit is invalid, the deployment could not run, or it was interrupted'],
    [2, 'the commit has done harm or would remove a name, or a host did not get it'],
  ],
  examples: [
    ['muster deploy', 'HEAD, to every host'],
    ['muster deploy -dry-run', 'only print the stages'],
    ['muster deploy -skip=db-2', 'while a machine is down'],
    ['muster deploy -allow-removal=cart 4f2a91c', 'go back to a commit that lacks a service'],
  ],
  interspersed: true,
  flags: [...deployFlags, formatFlag, ...clientFlags],
  async run(flags, io) {
    const options = readOptions(flags)
    const client = await ApiClient.connect(flags, io, addressHint)
    // Loaded on demand, because the help needs no validator.
    const { deploy } = await import('./deploy.js')
    return deploy({ options, flags, client, io })
  },
}
