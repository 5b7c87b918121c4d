import { hostPort } from '../lib/net/host-port.js'
import type { AgentInfo } from './types.js'

/** Returns the address where an agent serves RPCs from its datacenter. */
export const lanAddress = ({ address, ports }: AgentInfo): string => hostPort(address, ports.lan)

/** Returns the address of a server's etcd peer port. */
export const raftAddress = ({ address, ports }: AgentInfo): string => hostPort(address, ports.raft)

/** Returns the `ip:port` of a peer URL, or '' if the URL is invalid. */
export function peerAddress(url: string): string {
  try {
    const { hostname, port, protocol } = new URL(url)
    return `${hostname}:${port === '' ? (protocol === 'https:' ? '443' : '80') : port}`
  } catch {
    return ''
  }
}
