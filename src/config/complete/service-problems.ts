import { dnsAddressError } from '../../lib/net/dns-address.js'
import { isNonEmpty } from '../../lib/data/non-empty.js'
import { metaError } from '../../model/catalog/meta-limits.js'
import { lengthError, maxServiceIdBytes } from '../../model/catalog/name-limits.js'
import type { WrittenService } from '../../generated/types.js'
import { isWildcard } from './build-service.js'
import type { ProblemCollector } from './problem.js'
import { tagsProblem } from '../../model/catalog/entry-limits.js'
import { portRangeError, portsProblem } from '../../model/catalog/ports.js'
import { possibleTags } from './tag-checks.js'
import { optionFields } from '../../model/catalog/service-fields.js'

/** Maximum length of a DNS label (RFC 1035). */
const labelLimit = 63

/** Validates a service in a config file, excluding its checks. */
export function validateService(written: WrittenService, problems: ProblemCollector): void {
  const { name, address, port = 0, socket_path: socket, meta } = written
  if (!isNonEmpty(name)) problems.error([], 'missing-name', 'the service has no name', 'give it a "name"')
  else validateName(name, problems)
  if (isNonEmpty(written.id)) validateLength('id', written.id, problems)
  if (isNonEmpty(address)) validateAddress(address, problems)
  validatePort(port, ['port'], problems)
  if (written.tagged_addresses !== undefined) validateTaggedAddresses(written.tagged_addresses, problems)
  if (isNonEmpty(socket) && (isNonEmpty(address) || port !== 0)) {
    const other = isNonEmpty(address) ? 'address' : 'port'
    problems.error(
      ['socket_path'],
      'conflict',
      `a service is either at a socket or at an address, but this service has socket_path and ${other}`,
      `remove socket_path or ${other}`,
    )
  }
  validateWeights(written, problems)
  if (written.ports !== undefined) validatePorts(written, problems)
  const excess = tagsProblem(
    possibleTags(written),
    (written.checks?.length ?? 0) + (written.check === undefined ? 0 : 1),
  )
  if (excess !== undefined) problems.error(['tags'], 'too-long', excess, 'use fewer or shorter tags')
  if (meta === undefined) return
  const error = metaError(meta)
  if (error !== undefined)
    problems.error(error.key === undefined ? ['meta'] : ['meta', error.key], 'bad-meta', error.text)
}

function validateLength(key: 'id' | 'name', text: string, problems: ProblemCollector): boolean {
  const error = lengthError(`the service ${key}`, text, maxServiceIdBytes)
  if (error !== undefined) problems.error([key], 'too-long', error, `write a shorter ${key}`)
  return error === undefined
}

function validateName(name: string, problems: ProblemCollector): void {
  if (!validateLength('name', name, problems)) return
  if (/[^A-Za-z0-9-]/.test(name)) {
    problems.warning(
      ['name'],
      'dns-name',
      `the name "${name}" may not be discoverable over DNS: only letters, digits and dashes are safe`,
      'rename it if it is looked up over DNS',
    )
  } else if (name.length > labelLimit) {
    problems.warning(
      ['name'],
      'dns-name',
      `the name "${name}" is not discoverable over DNS: it has ${name.length} characters, the limit is ${labelLimit}`,
      'shorten it if it is looked up over DNS',
    )
  }
}

function validateAddress(address: string, problems: ProblemCollector): void {
  if (isWildcard(address))
    problems.error(['address'], 'bad-address', wildcard(address), "leave address out for the node's own address")
  else validateDnsAddress(address, ['address'], problems, 'service')
}

type AddressOwner = 'service' | 'node'

function validateDnsAddress(
  address: string,
  path: readonly string[],
  problems: ProblemCollector,
  owner: AddressOwner,
): void {
  const error = dnsAddressError(address)
  if (error === undefined) return
  const { text, hint, movesPort } = error
  problems.warning(path, 'dns-address', text, movesPort && owner === 'node' ? `${hint} of the node's service` : hint)
}

function validateTaggedAddresses(
  tagged: NonNullable<WrittenService['tagged_addresses']>,
  problems: ProblemCollector,
): void {
  for (const [tag, { address, port = 0 }] of Object.entries(tagged)) {
    validatePort(port, ['tagged_addresses', tag, 'port'], problems)
    validateReachable(address, ['tagged_addresses', tag, 'address'], problems, 'service')
  }
}

export function validateReachable(
  address: string,
  path: readonly string[],
  problems: ProblemCollector,
  owner: AddressOwner,
): void {
  if (isWildcard(address))
    problems.error(path, 'bad-address', wildcard(address), 'write the address that others can reach')
  else validateDnsAddress(address, path, problems, owner)
}

function validatePort(port: number, path: readonly string[], problems: ProblemCollector): void {
  const error = portRangeError(port)
  if (error !== undefined) problems.error(path, 'out-of-range', error)
}

function validatePorts(
  { ports: written, port = 0, socket_path: socket = '' }: WrittenService,
  problems: ProblemCollector,
): void {
  const { ports = [] } = optionFields.read({ ports: written })
  const problem = portsProblem(ports, port, socket)
  if (problem !== undefined) {
    problems.error(problem.path, 'bad-ports', problem.message, problem.hint)
    return
  }
  for (const [at, { name }] of ports.entries())
    if (/[^\w-]/.test(name))
      problems.warning(
        ['ports', at, 'name'],
        'dns-name',
        `the port name "${name}" may not be discoverable over DNS`,
        'use letters, digits, "-" and "_"',
      )
}

function validateWeights({ weights }: WrittenService, problems: ProblemCollector): void {
  if (weights === undefined) return
  const { passing = 1, warning = 1 } = weights
  if (passing < 1 || passing > 65535)
    problems.error(['weights', 'passing'], 'out-of-range', `weight passing is ${passing}; 1 to 65535 are allowed`)
  if (warning < 0 || warning > 65535)
    problems.error(['weights', 'warning'], 'out-of-range', `weight warning is ${warning}; 0 to 65535 are allowed`)
}

const wildcard = (address: string): string =>
  `"${address}" is a wildcard bind address, not an address that others can reach`
