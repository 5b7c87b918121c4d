import type { SettingsReader } from './settings-reader.js'
import type { Mode } from '../mode.js'

/**
 * Resolves listener ports. Any negative port becomes -1 (disabled), and 0 means any free port. gRPC is for the service
 * mesh and always disabled.
 */
export function resolvePorts(reader: SettingsReader) {
  for (const key of ['ports.dns', 'ports.http', 'ports.https'])
    if (reader.written(key) === 0 && reader.locationOf(key) !== undefined)
      reader.report(key, {
        severity: 'warning',
        code: 'any-port',
        message: `"${key}" is 0, which opens any free port; in Consul it turns the listener off`,
        hint: 'write -1 to turn it off',
      })
  const port = (name: string): number => Math.max(reader.number(`ports.${name}`), -1)
  return {
    dns: port('dns'),
    http: port('http'),
    https: port('https'),
    server: port('server'),
    serfLan: port('serf_lan'),
    serfWan: port('serf_wan'),
    grpc: -1,
  }
}

/** A clustered agent needs its cluster port, and a server that runs its own etcd also needs its Raft port. */
export function checkRequiredPorts(
  reader: SettingsReader,
  { engine, ports }: Pick<Mode, 'engine'> & { readonly ports: ReturnType<typeof resolvePorts> },
): void {
  const reject = (key: string, target: string): void => {
    reader.report(key, {
      code: 'port-off',
      message: `"${key}" is disabled, so other agents cannot reach ${target}`,
      hint: 'omit it',
    })
  }
  if (engine !== 'memory' && engine !== 'lmdb' && ports.serfLan < 0) reject('ports.serf_lan', 'this agent')
  if (engine === 'etcd' && ports.server < 0) reject('ports.server', 'this clustered server')
}
