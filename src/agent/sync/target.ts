import {
  nodeContents,
  pushNode,
  isServerService,
  type CatalogReads,
  type CatalogWrites,
  type SyncRefusal,
  type SyncTarget,
} from '../../catalog/index.js'
import type { Caller } from '../../acl/model/access.js'

interface SyncAcl {
  /**
   * Resolves a token.
   * @throws MusterError ACL_NOT_FOUND if it does not exist
   */
  readonly callerOf: (token: string) => Caller | Promise<Caller>
  readonly onDenied: (denied: NonNullable<SyncRefusal['denied']>) => void
}

/**
 * Returns a sync target for the in-process catalog.
 * @param acl omitted if ACLs are disabled
 */
export function catalogTarget(catalog: CatalogReads & CatalogWrites, rights?: SyncAcl): SyncTarget {
  return {
    read: async (node, token) => {
      await catalog.barrier()
      return nodeContents(catalog, node, await rights?.callerOf(token))
    },
    write: async (changes, token) => {
      const { node, put } = changes
      // The `consul` service belongs to the cluster, so restoring it requires no permission.
      const ofServer = rights === undefined ? [] : put.services.filter(isServerService)
      if (ofServer.length > 0) {
        const alone = { services: ofServer, checks: [] }
        const nothing = { services: [], checks: [] }
        await pushNode(catalog, { node, skipNodeUpdate: true, put: alone, remove: nothing })
      }
      const services = ofServer.length === 0 ? put.services : put.services.filter(one => !isServerService(one))
      const others = { ...changes, put: { ...put, services } }
      const { refused } = await pushNode(catalog, others, undefined, await rights?.callerOf(token))
      for (const { denied } of refused) if (denied !== undefined) rights?.onDenied(denied)
      return refused
    },
  }
}
