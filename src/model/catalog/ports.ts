import { lengthError } from './name-limits.js'
import { sameName } from '../../lib/text/same-name.js'

/** One of a service's named ports. The default one is also the service's `port`. */
export interface NamedPort {
  readonly name: string
  readonly port: number
  readonly default: boolean
}

const maxPorts = 256
/** A port's name is a DNS label. */
const maxNameBytes = 63

/** Why a list of ports is invalid. `path` is relative to the service, with the keys of a config file. */
export interface PortsProblem {
  readonly path: readonly (string | number)[]
  readonly message: string
  readonly hint: string
}

/** Describes why a number cannot be the port of a service, if it cannot. 0 means that the service has no port. */
export const portRangeError = (port: number): string | undefined =>
  port < 0 || port > 65535 ? `port is ${port}; 0 to 65535 are allowed` : undefined

/** Like {@link portRangeError}, for a service's port and the ports of its tagged addresses. */
export function servicePortError(
  port: number | undefined,
  tagged: Readonly<Record<string, { readonly port?: number }>> | null | undefined,
): string | undefined {
  for (const [name, address] of Object.entries(tagged ?? {})) {
    const error = portRangeError(address.port ?? 0)
    if (error !== undefined) return `in the tagged address ${JSON.stringify(name)}, ${error}`
  }
  return portRangeError(port ?? 0)
}

export const defaultPort = (ports: readonly NamedPort[] = []): number | undefined =>
  ports.find(one => one.default)?.port

/**
 * Returns the first problem of a service's ports. `port` may repeat the default port, because responses contain both
 * and clients send back what they read.
 */
export function portsProblem(ports: readonly NamedPort[], port: number, socketPath: string): PortsProblem | undefined {
  if (ports.length === 0) return undefined
  if (ports.length > maxPorts)
    return problem([], `the service has ${ports.length} ports, at most ${maxPorts} are allowed`, 'split the service')
  const invalid = ports.map((one, at) => portProblem(one, at, ports.slice(0, at))).find(one => one !== undefined)
  if (invalid !== undefined) return invalid
  const preferred = defaultPort(ports)
  if (preferred === undefined)
    return problem([], 'none of the ports is the default', 'set "default" to true in one of them')
  if (socketPath !== '')
    return { path: ['socket_path'], message: 'a service with ports cannot have a socket', hint: 'remove one of them' }
  return port === 0 || port === preferred
    ? undefined
    : { path: ['port'], message: `port is ${port}, but the default of ports is ${preferred}`, hint: 'remove port' }
}

function portProblem(entry: NamedPort, at: number, earlier: readonly NamedPort[]): PortsProblem | undefined {
  if (entry.name === '') return problem([at], `port ${entry.port} has no name`, 'give it a "name"')
  const tooLong = lengthError('the port name', entry.name, maxNameBytes)
  if (tooLong !== undefined) return problem([at, 'name'], tooLong, 'shorten it')
  const name = JSON.stringify(entry.name)
  if (earlier.some(other => sameName(other.name, entry.name)))
    return problem([at, 'name'], `two ports are named ${name}`, 'rename one of them; DNS ignores case')
  if (entry.port < 1 || entry.port > 65535)
    return problem([at, 'port'], `port ${name} is ${entry.port}`, '1 to 65535 are allowed')
  return entry.default && earlier.some(other => other.default)
    ? problem([at, 'default'], `port ${name} is a second default`, 'set "default" to true in only one port')
    : undefined
}

const problem = (path: PortsProblem['path'], message: string, hint: string): PortsProblem => ({
  path: ['ports', ...path],
  message,
  hint,
})
