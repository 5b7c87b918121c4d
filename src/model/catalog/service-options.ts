import { localityError } from './locality.js'
import { portsProblem } from './ports.js'
import { defaultPriority, type ServiceOptions } from './service-fields.js'

/** The limit of an SRV record. */
const maxPriority = 65_535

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
