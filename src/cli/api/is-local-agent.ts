import { lookup } from 'node:dns/promises'
import { machineInterfaces } from '../../config/index.js'
import { isLoopback } from '../../lib/net/listen.js'
import type { ApiClient } from './client.js'

/** Whether the agent's HTTP address belongs to this machine. A tunnel or a container may still be behind it. */
export async function isLocalAgent({ host }: Pick<ApiClient, 'host'>): Promise<boolean> {
  const { address } = await lookup(host).catch(() => ({ address: host }))
  return isLoopback(address) || machineInterfaces().some(one => one.address === address)
}
