import { portOf } from '../lib/http/http-url.js'
import { hostPort } from '../lib/net/host-port.js'
import type { AgentInfo } from './types.js'

/*
 * The `ip:port` addresses at which agents and their etcd members are reached.
 */

/** Returns the address where an agent serves RPCs from its datacenter. */
export const lanAddress = ({ address, ports }: AgentInfo): string => hostPort(address, ports.lan)

/** Returns the address of a server's etcd peer port. */
export const raftAddress = ({ address, ports }: AgentInfo): string => hostPort(address, ports.raft)

/** Returns the `ip:port` of a peer URL, or '' if the URL is invalid. */
export function peerAddress(text: string): string {
  try {
    const url = new URL(text)
    return `${url.hostname}:${portOf({ url })}`
  } catch {
    return ''
  }
}
