import { MusterError } from '../../lib/errors.js'
import { isUnreachable, type RequestRoute, type RpcClient } from '../rpc/index.js'

/**
 * Agents that can serve an API request. Addresses are the `ip:port` of their LAN or WAN ports, in order of preference,
 * and are read again for each request.
 */
export interface Candidates {
  addresses(): readonly string[]
  /** Called when an agent is unreachable. */
  failed?(address: string): void
}

/** Maximum agents tried per request. Each unreachable one delays the client by seconds. */
const maxTries = 5

/** Forwards requests to the first reachable candidate. */
export function upstreams(rpc: RpcClient, candidates: Candidates): RequestRoute {
  return {
    proxy: async (request, response, options) => {
      for (const address of candidates.addresses().slice(0, maxTries)) {
        if (await rpc.proxy(address, request, response, options)) return true
        candidates.failed?.(address)
      }
      return false
    },
    ask: async (request, signal) => {
      for (const address of candidates.addresses().slice(0, maxTries)) {
        try {
          return await rpc.ask(address, request, signal)
        } catch (error) {
          if (!isUnreachable(error)) throw error
          if (signal.aborted) throw new MusterError('CLUSTER_ABORTED', 'the request was aborted', { cause: error })
          candidates.failed?.(address)
        }
      }
      return undefined
    },
  }
}
