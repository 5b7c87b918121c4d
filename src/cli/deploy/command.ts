import { flagIsSet } from '../../lib/process/flags.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { formatFlag } from '../output/format.js'
import { deployFlags, readRequest } from './options.js'

const addressHint = 'name an agent of the cluster with -http-addr or MUSTER_HTTP_ADDR'

export const command: CliCommand = {
  usage: 'deploy [options] [COMMIT]',
  description:
    'Copies `common/`, the roles and `hosts/NAME/` of a git commit (default HEAD) to the machine of each node NAME, in stages. Each change reaches one machine first, and the next stage starts once its checks have succeeded. It stops before it undoes a change that was made by hand, unless -overwrite permits that. It also stops before it removes the last healthy instance of a service, a tag or a declared query, or changes the domain, the datacenter or the listener of DNS, unless -allow-removal or the commit trailer `Allow-Removal: NAME` permits that. Only one deployment runs at a time, and none is rolled back by itself. It runs the installed `git`, `rsync` and `ssh`. With ACLs, it needs `agent:read`, `node:read` and `service:read` on all names, `session:write` on the node of the agent, and `key:write` on `muster/deploy/.lock`.',
  exits: [
    [0, 'every host that is not skipped runs the commit; with -dry-run, nothing stops the deployment'],
    [1, 'the commit is invalid, the deployment could not run, or it was interrupted'],
    [2, 'the commit has done harm, would remove a name or undo a change made by hand, or a host does not run it'],
  ],
  examples: [
    ['muster deploy -init', 'start a fleet in this directory'],
    ['muster deploy', 'HEAD, to every host'],
    ['muster deploy -dry-run', 'only print what it would do'],
    ['muster deploy -restart', 'a commit whose settings need a restart'],
    ['muster deploy -skip=db-2', 'while a machine is down'],
    ['muster deploy -allow-removal=cart 4f2a91c', 'go back to a commit that lacks a service'],
  ],
  interspersed: true,
  flags: [...deployFlags, formatFlag, ...clientFlags],
  async run(flags, io) {
    const request = readRequest(flags, io)
    const client = await ApiClient.connect(flags, io, addressHint)
    if (flagIsSet(flags, 'init')) return (await import('./init.js')).init({ request, flags, client, io })
    // Loaded on demand, because the help needs no validator.
    const { deploy } = await import('./deploy.js')
    return deploy({ request, flags, client, io })
  },
}
