import {
  nodeContents,
  pushNode,
  syncCause,
  isServerService,
  type CatalogReads,
  type CatalogWrites,
  type DeniedSyncEntry,
  type SyncTarget,
} from '../../catalog/index.js'
import type { Caller } from '../../model/acl/access.js'

interface SyncAcl {
  /**
   * Resolves a token.
   * @throws MusterError ACL_NOT_FOUND if it does not exist
   */
  readonly callerOf: (token: string) => Caller | Promise<Caller>
  readonly onDenied: (denied: NonNullable<DeniedSyncEntry['denied']>) => void
}

/**
 * Returns a sync target for the in-process catalog.
 * @param acl omitted if ACLs are disabled
 */
export function catalogTarget(catalog: CatalogReads & CatalogWrites, acl?: SyncAcl): SyncTarget {
  return {
    allowsAll: acl === undefined,
    read: async (node, token) => {
      await catalog.barrier()
      return nodeContents(catalog, node, await acl?.callerOf(token))
    },
    write: async (changes, token, causes = () => undefined) => {
      const { node, put } = changes
      // The `consul` service belongs to the cluster, so restoring it requires no permission.
      const serverServices = acl === undefined ? [] : put.services.filter(isServerService)
      if (serverServices.length > 0) {
        const serverOnly = { services: serverServices, checks: [] }
        const nothing = { services: [], checks: [] }
        const request = { node, skipNodeUpdate: true, put: serverOnly, remove: nothing }
        await pushNode(catalog, request, undefined, undefined, syncCause(causes, {}))
      }
      const services = serverServices.length === 0 ? put.services : put.services.filter(one => !isServerService(one))
      const others = { ...changes, put: { ...put, services } }
      const caller = await acl?.callerOf(token)
      const cause = syncCause(causes, { accessor: caller?.token?.accessor })
      const { denials } = await pushNode(catalog, others, undefined, caller, cause)
      for (const { denied } of denials) if (denied !== undefined) acl?.onDenied(denied)
      return denials
    },
  }
}
