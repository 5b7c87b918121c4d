import { sameData, type Fields } from '../../lib/data/plain-data.js'
import { localityError, localityField, localityFromJson, localityJson, type Locality } from './locality.js'
import { portsFromJson, portsJson, portsProblem, readPorts, type NamedPort } from './ports.js'

/** The fields that most services lack. Each is omitted unless it is set, and older agents ignore them. */
export interface ServiceOptions {
  readonly ports?: readonly NamedPort[]
  readonly locality?: Locality
  /** Lower wins. Omitted if it is {@link defaultPriority}. */
  readonly priority?: number
}

export const defaultPriority = 1
/** The limit of an SRV record. */
const maxPriority = 65_535

type Source = { readonly [Key in keyof ServiceOptions]?: unknown }

const none: ServiceOptions = Object.freeze({})

/** Copies the options of a service in a config file, a store value or an RPC, without the empty ones. */
export function serviceOptions({ ports, locality, priority }: Source): ServiceOptions {
  if (ports === undefined && locality === undefined && priority === undefined) return none
  const named = readPorts(ports)
  return {
    ...(named.length > 0 && { ports: named }),
    ...localityField(locality),
    ...(typeof priority === 'number' && priority !== defaultPriority && { priority }),
  }
}

/** Like {@link serviceOptions}, for the form of the HTTP API. */
export const serviceOptionsFromJson = ({ Ports, Locality, Priority }: Fields): ServiceOptions =>
  serviceOptions({ ports: portsFromJson(Ports), ...localityFromJson(Locality), priority: Priority })

/** Returns the fields of a response, to be spread. `/v1/catalog/service` prefixes their names with `Service`. */
export const serviceOptionsJson = ({ ports, locality, priority }: ServiceOptions, prefix = ''): Fields => ({
  ...(ports !== undefined && { [`${prefix}Ports`]: portsJson(ports) }),
  ...localityJson(locality, `${prefix}Locality`),
  ...(priority !== undefined && { [`${prefix}Priority`]: priority }),
})

export const sameOptions = (a: ServiceOptions, b: ServiceOptions): boolean =>
  a.priority === b.priority && sameData(a.ports, b.ports) && sameData(a.locality, b.locality)

/** Describes why a registration's options are invalid, if they are. */
export function serviceOptionsError(
  { ports = [], locality, priority = defaultPriority }: ServiceOptions,
  port: number,
  socketPath: string,
): string | undefined {
  const problem = portsProblem(ports, port, socketPath)
  if (problem !== undefined) return `${problem.message}; ${problem.hint}`
  if (!Number.isInteger(priority) || priority < 0 || priority > maxPriority)
    return `priority is ${priority}; 0 to ${maxPriority} are allowed`
  return localityError(locality)
}
