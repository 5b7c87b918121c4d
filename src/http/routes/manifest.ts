import { MusterError } from '../../lib/errors.js'
import { sameName } from '../../lib/text/same-name.js'
import { deployLockPrefix } from '../../model/lock-keys.js'
import { checkPermission } from '../../policy/index.js'
import type { RouteDeps } from '../deps.js'
import { json } from '../response/api-response.js'
import type { Route } from '../route.js'

const lockKey = `${deployLockPrefix}/.lock`

/** `/v1/status/manifest/NODE`: what `muster deploy` compares with a commit. Not in Consul. */
export const manifestRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/status/manifest/*',
    accepts: 'forwarded',
    GET: {
      summary: 'List the deployed files of a node',
      details:
        "The node's agent reads its config directory that ends in `hosts/NODE`, and the `common` beside `hosts` if it loads that too. The response has their parent `Directory`, the `Host` as the directory spells it, `LoadsCommon`, the `Revision` on disk (`null` without a readable file), the settings of its `DNS` server as they are `Running` and as they will be `AfterRestart`, and `Files`. Each file has a `Path`, `Executable` and a SHA-256 `Hash`, which is empty for a symbolic link and for anything unreadable. `Directory` is empty if the agent has no such directory. The status is 404 for an unknown node, 501 for an agent that is starting or is of the previous release, and 503 if its agent does not respond.",
      requires: { checkedByHandler: `\`agent:read\` on the node, and \`key:write\` on \`${lockKey}\`` },
      filtersBy: 'nothing',
      handler: async ({ caller, rest: node }) => {
        // Names and hashes can reveal declared keys, so only a caller that may deploy gets them.
        checkPermission(caller, 'key', 'write', lockKey)
        const { forwarding, catalog, settings } = deps
        if (!catalog.loaded) await catalog.barrier()
        // ACL rules are case-sensitive, but the lookup of a node is not.
        const known = [settings().nodeName, ...catalog.members.named(node).map(({ info }) => info.name)]
        const names = known.filter(name => sameName(name, node))
        for (const found of names.length === 0 ? [node] : names)
          checkPermission(caller, 'agent', 'read', found === node ? node : { found, by: node })
        if (forwarding.manifestOf === undefined)
          throw new MusterError('MANIFEST_UNAVAILABLE', 'only a server can request a manifest', { status: 503 })
        return json(await forwarding.manifestOf(node))
      },
    },
  },
]
