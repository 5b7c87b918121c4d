import { describeRevived, revivedTokens } from '../../acl/store/index.js'
import {
  awaitedNodesOf,
  interruptedRestore,
  remedyOfIncomplete,
  type Catalog,
  type CatalogReads,
} from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { countWithNames } from '../../lib/text/count-with-names.js'
import type { ProblemSource } from './problem-list.js'

/** The nodes of a restored snapshot whose agents have not returned. */
export const restoreProblems =
  (catalog: Pick<CatalogReads, 'awaitedNodes' | 'nodes'>, datacenter: string): ProblemSource =>
  ({ authorizer }) => {
    const names = awaitedNodesOf(catalog).map(({ node }) => node)
    if (names.length === 0) return []
    const which = countWithNames(names, 'client agent', name => authorizer.allows('node', 'read', name))
    return [
      {
        code: 'node-awaited',
        subject: datacenter,
        cause: `waiting for ${which} of the restored snapshot; for up to ten minutes, their services stay in the catalog with the snapshot's statuses`,
        remedy:
          'if the address of the server has changed, run "muster join ADDRESS" on those machines; run "muster remove NODE" for a machine that is gone. They are in "muster catalog nodes", but not in "muster members"',
      },
    ]
  }

export const interruptedRestoreProblems =
  (catalog: Catalog, nodeName: string, datacenter: string): ProblemSource =>
  () => {
    const record = interruptedRestore(catalog, { name: nodeName, isRestoring: catalog.isRestoring })
    if (record === undefined) return []
    const cause = `a restore on ${record.server} was interrupted, so the state is a mix of the snapshot and the previous state, and scheduled snapshots are paused`
    return [{ code: 'restore-incomplete', subject: datacenter, cause, remedy: remedyOfIncomplete(record) }]
  }

/** @param ca returns the public key of the servers' current CA */
export const revivedTokenProblems =
  (catalog: CatalogReads, ca: () => string | undefined, clock: Clock): ProblemSource =>
  ({ authorizer }) =>
    revivedTokens(catalog, ca(), clock.now()).map(revived => ({
      code: 'acl-tokens-revived',
      subject: `${revived.noun}s`,
      cause: describeRevived(revived, authorizer.allows('acl', 'read')),
      remedy: `${revived.remedy}; otherwise this warning ends a day after the restore`,
    }))
