import { unrestrictedCaller } from '../../src/policy/index.js'
import type { RpcAuthorizer, RpcRequirements } from '../../src/cluster/rpc/index.js'

/** The RPC authorizer with ACLs disabled. */
export const allowAllAuthorizer: RpcAuthorizer = { admit: () => unrestrictedCaller, isServer: () => true }

/** The peer that handlers see with ACLs disabled. */
export const unrestrictedPeer = { authorize: () => unrestrictedCaller, isServer: () => true, isClient: false } as const

/** The requirements of an RPC method that any agent may call. */
export const noRequirements: RpcRequirements = { from: 'agents', requires: 'nothing', filtersBy: 'nothing' }
