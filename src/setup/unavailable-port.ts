import { isIPv6 } from 'node:net'
import { machineInterfaces, type Settings } from '../config/index.js'
import { hostPort } from '../lib/net/host-port.js'
import { isWildcard } from '../lib/net/listen.js'
import { isListenable } from '../store/etcd/supervisor/index.js'

/**
 * Returns a cluster port on which the agent could not listen after a restart with the `next` settings. An agent with a
 * role does not start without these ports.
 * @param isListening whether the agent has opened the cluster ports of its `current` settings
 */
export async function unavailablePort(
  current: Settings,
  next: Settings,
  isListening: boolean,
): Promise<{ readonly address: string; readonly hint: string } | undefined> {
  const listeners = [
    { key: 'serf_lan', bind: next.cluster.lanBind, port: next.ports.serfLan, bound: current.cluster.lanBind },
    {
      key: 'serf_wan',
      bind: next.cluster.wanBind,
      port: next.server ? next.ports.serfWan : 0,
      bound: current.cluster.wanBind,
    },
  ]
  for (const { key, bind, port, bound } of listeners.filter(one => one.port > 0))
    for (const host of addressesOf(bind)) {
      const isOwn = isListening && (host === bound || isWildcard(bound))
      const address = hostPort(host, port)
      if (!isOwn && !(await isListenable(address)))
        return {
          address,
          hint: `use an address of this machine, and stop the program that has the port or change ports.${key}`,
        }
    }
  return undefined
}

/**
 * Returns the addresses on which to test a port. A wildcard cannot be bound while the agent listens on one of its
 * addresses, so the machine's IPv4 addresses are tested instead. IPv6 is skipped, because a link-local address needs an
 * interface.
 */
const addressesOf = (bind: string): readonly string[] =>
  isWildcard(bind)
    ? machineInterfaces().flatMap(({ address, isIdle }) => (isIPv6(address) || isIdle === true ? [] : address))
    : [bind]
