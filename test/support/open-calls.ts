import { unrestrictedCaller } from '../../src/acl/policy/index.js'
import type { RpcAuthorizer, RpcRequirements } from '../../src/cluster/rpc/index.js'

/** The RPC authorizer with ACLs disabled. */
export const openCalls: RpcAuthorizer = { admit: () => unrestrictedCaller, isServer: () => true }

/** The peer that handlers see with ACLs disabled. */
export const anybody = { who: () => unrestrictedCaller, isServer: () => true, isClient: false } as const

/** The requirements of an RPC method that any agent may call. */
export const openTerms: RpcRequirements = { from: 'agents', needs: 'nothing', shows: 'nothing secret' }
