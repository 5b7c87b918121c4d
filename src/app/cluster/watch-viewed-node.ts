import { reportAndWait, type WatchNode } from '../../agent/index.js'
import type { NodeContents } from '../../catalog/index.js'
import { noFingerprint, type RemoteTokenResolver, type Views } from '../../cluster/index.js'
import { errorCode } from '../../lib/errors.js'
import type { Caller } from '../../model/acl/access.js'
import { unrestrictedCaller } from '../../policy/index.js'

/**
 * Watches another node from a client agent, through a view of that node's entries.
 * @param permissions undefined if ACLs are disabled
 */
export const watchViewedNode =
  (views: Views, permissions: RemoteTokenResolver | undefined): WatchNode =>
  async watch => {
    const { node, token, onState } = watch
    let caller: Caller
    try {
      caller = (await permissions?.of(token)) ?? unrestrictedCaller
    } catch (error) {
      if (errorCode(error) === 'ACL_NOT_FOUND') onState('invalid-token')
      return false
    }
    // What the down policy hides is no evidence of anything.
    if (caller.unresolved === true) return false
    const { authorizer, unrestricted } = caller
    const fingerprint = unrestricted ? noFingerprint : authorizer.view('node', 'service')
    const view = views.exact('node-entries', node, fingerprint, token, true)
    if (view === undefined) return false
    const { catalog, ready } = view
    const accessor = token === '' ? undefined : caller.token?.accessor
    const report = (contents: NodeContents): void => {
      const isHidden = contents.node === undefined && !authorizer.allows('node', 'read', node)
      onState(isHidden || catalog.isFiltered ? { ...contents, leftOut: true, accessor } : contents)
    }
    const hasChanged = await catalog.whileReading(async () => (await ready) && reportAndWait(catalog, watch, report))
    // The server learns of a revocation before this agent's token cache does.
    if (catalog.isRevoked) permissions?.refreshSoon(token)
    return hasChanged
  }
