import { isIPv6 } from 'node:net'
import { hostPort } from '../../lib/net/host-port.js'
import { supports } from '../../lib/platform/index.js'
import { quote } from '../read/key-diagnostic.js'
import type { Settings } from '../settings.js'
import type { SettingsReader, SettingProblem } from './settings-reader.js'
import { isSingleServer } from '../mode.js'

/** The size of `sun_path` on Linux, without its terminator. */
const maxSocketPathBytes = 107

interface Listener {
  /** As in Consul's messages. */
  readonly name: string
  readonly portKey: string
  readonly port: number
  /** The settings that its addresses may come from, in order of precedence. */
  readonly addressKeys: readonly string[]
  readonly bound: readonly string[]
  readonly advertised: readonly string[]
}

/** Reports the addresses that no machine can listen on, and two listeners on the same address and port. */
export function checkListeners(reader: SettingsReader, settings: Settings): void {
  const earlier: Listener[] = []
  for (const listener of listenersOf(settings).filter(({ port }) => port >= 0)) {
    const key = listener.addressKeys.find(one => reader.text(one) !== '') ?? listener.portKey
    for (const address of listener.bound) {
      const problem = addressProblem(address, listener)
      if (problem !== undefined && !reader.diagnostics.some(one => one.key === key))
        reader.report(key, { code: 'bad-address', ...problem })
    }
    earlier.push(listener)
    const clash = clashOf(listener, earlier)
    if (clash !== undefined) reader.report(listener.portKey, clash)
  }
  if (earlier.some(({ bound }) => bound.some(isSocket))) checkSocketOwner(reader)
}

function checkSocketOwner(reader: SettingsReader): void {
  for (const key of ['unix_sockets.user', 'unix_sockets.group']) {
    const id = reader.text(key)
    if (/^\d+$/.test(id) && Number(id) >= 2 ** 32)
      reader.report(key, { code: 'bad-value', message: `the ID ${id} has more than 32 bits`, hint: 'write its name' })
  }
}

function listenersOf(settings: Settings): readonly Listener[] {
  const { addresses, ports, cluster, engine, server, bindAddr, advertiseAddr, advertiseAddrWan } = settings
  const clients = (['dns', 'http', 'https'] as const).map(kind => ({
    name: kind.toUpperCase(),
    portKey: `ports.${kind}`,
    port: ports[kind],
    addressKeys: [`addresses.${kind}`, 'client_addr'],
    bound: addresses[kind],
    advertised: [],
  }))
  // A single server starts without its cluster ports if they are in use.
  const isClustered = !isSingleServer(settings)
  return [
    ...clients,
    {
      name: 'RPC Advertise',
      portKey: 'ports.server',
      port: ports.server,
      addressKeys: ['bind_addr'],
      bound: engine === 'etcd' ? [bindAddr] : [],
      advertised: [advertiseAddr],
    },
    {
      name: 'Serf Advertise LAN',
      portKey: 'ports.serf_lan',
      port: ports.serfLan,
      addressKeys: ['serf_lan', 'bind_addr'],
      bound: isClustered ? [cluster.lanBind] : [],
      advertised: [advertiseAddr],
    },
    {
      name: 'Serf Advertise WAN',
      portKey: 'ports.serf_wan',
      port: ports.serfWan,
      addressKeys: ['serf_wan', 'bind_addr'],
      bound: isClustered && server ? [cluster.wanBind] : [],
      advertised: [advertiseAddrWan],
    },
  ]
}

function addressProblem(
  address: string,
  { name }: Listener,
): { readonly message: string; readonly hint: string } | undefined {
  const pathBytes = isSocket(address) ? Buffer.byteLength(address) - 'unix://'.length : 0
  if (pathBytes > maxSocketPathBytes)
    return {
      message: `the path of a socket can have ${maxSocketPathBytes} bytes, found ${pathBytes}`,
      hint: 'use a shorter path, such as unix:///run/muster/http.sock',
    }
  if (/^fe[89ab][\da-f]:[^%]*$/i.test(address) && !supports('default-zone'))
    return {
      message: `the link-local address ${quote(address)} needs its interface`,
      hint: `write e.g. ${quote(`${address}%eth0`)}`,
    }
  if (name === 'DNS' && /^[0:]+:ffff:(?:[\d.]+|\w+:\w+)$/i.test(address))
    return { message: `DNS cannot listen on the mapped address ${quote(address)}`, hint: 'write the IPv4 address' }
  return undefined
}

/** @param listeners those up to and including `listener`, whose own addresses can overlap too */
function clashOf(listener: Listener, listeners: readonly Listener[]): SettingProblem | undefined {
  const { name, port, portKey, bound, advertised } = listener
  for (const address of [...advertised, ...bound]) {
    const other = listeners.find(one => {
      const taken =
        one === listener ? bound.slice(0, Math.max(0, bound.indexOf(address))) : [...one.advertised, ...one.bound]
      if (isSocket(address)) return taken.includes(address)
      return port > 0 && one.port === port && taken.some(at => includes(at, address) || includes(address, at))
    })
    if (other === undefined) continue
    return {
      code: 'port-clash',
      message: `${name} address ${isSocket(address) ? address : hostPort(address, port)} already configured for ${other.name}`,
      hint: isSocket(address) ? 'use another socket' : `give "${portKey}" another port`,
    }
  }
  return undefined
}

const isSocket = (address: string): boolean => address.startsWith('unix://')

const includes = (a: string, b: string): boolean =>
  !isSocket(b) && (a === b || a === '::' || (a === '0.0.0.0' && !isIPv6(b)))
