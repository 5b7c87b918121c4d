import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { errorCode, errorMessage } from '../../lib/errors.js'
import { listenErrorHint } from '../../lib/net/listen-hint.js'
import { listenTcp, withIpv4Fallback } from '../../lib/net/listen.js'
import type { Settings } from '../../config/index.js'
import type { DoctorResult, DoctorContext } from './types.js'

interface Port {
  readonly key: string
  readonly addressKeys: string
  readonly hosts: readonly string[]
  readonly number: number
  readonly isUdp?: true
}

/** Checks that the configured ports can be bound. Skipped if an agent is running, since it holds them. */
export async function examinePorts({ settings, isReachable }: DoctorContext): Promise<readonly DoctorResult[]> {
  if (isReachable) return []
  const findings: DoctorResult[] = []
  for (const { key, addressKeys, hosts, number, isUdp } of portsOf(settings))
    for (const host of hosts) {
      const error = await tryListening(host, number, isUdp === true)
      // The agent may have the privilege for a low port that this user lacks.
      if (errorCode(error) === 'EACCES' && (process.geteuid?.() ?? 0) !== 0)
        findings.push({
          topic: 'ports',
          state: 'warning',
          message: `this user cannot check ${key}: ${errorMessage(error)}`,
          remedy: `run this command as root; an agent without privileges needs a higher ${key}`,
        })
      else if (error !== undefined)
        findings.push({
          topic: 'ports',
          state: 'bad',
          message: errorMessage(error),
          remedy: listenErrorHint(error, { host, addressKeys, portKey: key }),
        })
    }
  return findings.length > 0 ? findings : [{ topic: 'ports', state: 'good', message: 'the configured ports are free' }]
}

function portsOf({ addresses, ports, cluster, bindAddr, engine }: Settings): readonly Port[] {
  const client = 'client_addr or addresses'
  const all: readonly Port[] = [
    { key: 'ports.http', addressKeys: client, hosts: addresses.http, number: ports.http },
    { key: 'ports.https', addressKeys: client, hosts: addresses.https, number: ports.https },
    { key: 'ports.dns', addressKeys: client, hosts: addresses.dns, number: ports.dns },
    { key: 'ports.dns', addressKeys: client, hosts: addresses.dns, number: ports.dns, isUdp: true },
    { key: 'ports.serf_lan', addressKeys: 'bind_addr', hosts: [cluster.lanBind], number: ports.serfLan },
    { key: 'ports.serf_wan', addressKeys: 'bind_addr', hosts: [cluster.wanBind], number: ports.serfWan },
    { key: 'ports.server', addressKeys: 'bind_addr', hosts: engine === 'etcd' ? [bindAddr] : [], number: ports.server },
  ]
  // Zero means any free port, and a negative number disables the listener.
  return all
    .filter(({ number }) => number > 0)
    .map(port => ({ ...port, hosts: port.hosts.filter(host => !host.startsWith('unix://')) }))
}

/** Returns the system error, or undefined on success. */
async function tryListening(host: string, port: number, isUdp: boolean): Promise<unknown> {
  try {
    if (isUdp) {
      await withIpv4Fallback(host, async address => {
        const socket = createSocket(address.includes(':') ? 'udp6' : 'udp4')
        await once(socket.bind({ port, address }), 'listening')
        await new Promise<void>(resolve => socket.close(resolve))
      })
    } else {
      const server = createServer()
      await listenTcp(server, host, port)
      await new Promise(resolve => server.close(resolve))
    }
    return undefined
  } catch (error) {
    return error
  }
}
