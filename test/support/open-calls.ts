import { unrestrictedCaller } from '../../src/acl/policy/index.js'
import type { RpcAuthorizer, RpcRequirements } from '../../src/cluster/rpc/index.js'

/** Calls where access control is off. */
export const openCalls: RpcAuthorizer = { admit: () => unrestrictedCaller, isServer: () => true }

/** A caller there, as handlers see it. */
export const anybody = { who: () => unrestrictedCaller, isServer: () => true, isClient: false } as const

/** Of a call that anybody may make. */
export const openTerms: RpcRequirements = { from: 'agents', needs: 'nothing', shows: 'nothing secret' }
