import { isIP } from 'node:net'
import type { Member } from '../../cluster/index.js'
import type { Settings } from '../../config/index.js'
import { isLoopback, isWildcard } from '../../lib/net/listen.js'
import type { Problem } from '../../lib/problem.js'

type AddressSettings = Pick<Settings, 'advertiseAddr' | 'advertiseAddrWan' | 'bindAddr' | 'engine'> & {
  readonly cluster: Pick<Settings['cluster'], 'lanBind' | 'wanBind'>
}

/**
 * Reports each advertised address at which a port for other agents cannot be reached, because it listens on the other
 * address family. Only the family is compared, since NAT may forward any address.
 * @param ports the bound cluster ports; 0 if closed
 * @param hasIpv6 whether the machine has any IPv6 address
 */
export function addressFamilyProblems(
  { advertiseAddr, advertiseAddrWan, bindAddr, engine, cluster }: AddressSettings,
  ports: { readonly lan: number; readonly wan: number },
  hasIpv6: () => boolean,
): readonly Problem[] {
  const listeners = [
    { name: 'cluster port', isOpen: ports.lan > 0, bound: cluster.lanBind, advertised: advertiseAddr },
    { name: 'Raft port', isOpen: engine === 'etcd', bound: bindAddr, advertised: advertiseAddr },
    { name: 'WAN port', isOpen: ports.wan > 0, bound: cluster.wanBind, advertised: advertiseAddrWan },
  ]
  // A single server on loopback advertises an address for its services, not for other agents.
  const forOtherAgents = listeners.filter(({ bound, advertised }) => !isLoopback(bound) || isLoopback(advertised))
  const unreachable = forOtherAgents.filter(
    ({ isOpen, bound, advertised }) =>
      isOpen && (isWildcard(bound) ? isIP(advertised) === 6 && !hasIpv6() : isIP(bound) !== isIP(advertised)),
  )
  return unreachable
    .filter(({ advertised }, i) => unreachable.findIndex(one => one.advertised === advertised) === i)
    .map(({ name, bound, advertised }) => ({
      code: 'address-family',
      subject: advertised,
      cause: `the agent advertises the IPv${isIP(advertised)} address ${advertised}, but ${
        isWildcard(bound) ? 'this machine has no IPv6' : `its ${name} listens only on ${bound}`
      }`,
      remedy: isWildcard(bound)
        ? 'enable IPv6 or advertise an IPv4 address, and restart the agent'
        : 'set bind_addr, and serf_lan and serf_wan if you use them, to "::" or to an address of that family, and restart the agent',
    }))
}

/** Reports the members on other machines of a single server whose cluster port listens only on loopback. */
export function closedPortProblems(
  { engine, nodeName, cluster }: Pick<Settings, 'engine' | 'nodeName'> & Pick<AddressSettings, 'cluster'>,
  members: () => readonly Pick<Member, 'name' | 'address' | 'status'>[],
): readonly Problem[] {
  if (engine !== 'lmdb' || !isLoopback(cluster.lanBind)) return []
  const remote = members().find(
    ({ name, address, status }) => name !== nodeName && status !== 'left' && !isLoopback(address),
  )
  if (remote === undefined) return []
  return [
    {
      code: 'cluster-port-closed',
      subject: cluster.lanBind,
      cause: `the cluster port listens only on ${cluster.lanBind}, so members such as ${remote.name} cannot reach this server`,
      remedy:
        'set bind_addr: "0.0.0.0", and either "encrypt" on all agents or MUSTER_INSECURE=1, and restart the agent; '
        + 'if those members are gone, run "muster force-leave NODE"',
    },
  ]
}
