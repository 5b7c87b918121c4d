import type { LocalCheck } from '../../agent/index.js'
import { aliasCycles } from '../../model/catalog/alias-cycles.js'
import { dnsAddressError } from '../../lib/net/dns-address.js'
import { addTo } from '../../lib/data/grouped.js'
import { aliasTarget, cycleMessage, type CheckDefinition, type ServiceDefinition } from '../../config/index.js'
import { headerText } from '../response/api-response.js'
import type { HeaderList } from '../header-list.js'

/** Returns deduplicated warnings about addresses that DNS cannot use, the same ones that config files produce. */
export function addressWarnings(addresses: readonly string[]): readonly string[] {
  const problems = addresses.map(dnsAddressError).filter(problem => problem !== undefined)
  return problems.length === 0 ? [] : [...new Set(problems.map(({ text, hint }) => `${text}; ${hint}`))]
}

/** Returns warnings for a registered service: unusable addresses and alias check cycles that include it. */
export function serviceWarnings(
  { id, address, taggedAddresses, checks: serviceChecks }: ServiceDefinition,
  checks: Iterable<readonly [string, LocalCheck]>,
): readonly string[] {
  const addresses = [address]
  if (taggedAddresses !== null) for (const tagged of Object.values(taggedAddresses)) addresses.push(tagged.address)
  const warnings = addressWarnings(addresses)
  return serviceChecks.some(check => aliasTarget(check) !== undefined)
    ? [...warnings, ...cycleWarnings(id, checks)]
    : warnings
}

/** Returns alias cycle warnings for a check registered separately. */
export const checkWarnings = (
  definition: CheckDefinition,
  checks: Iterable<readonly [string, LocalCheck]>,
): readonly string[] =>
  definition.serviceId !== '' && aliasTarget(definition) !== undefined
    ? cycleWarnings(definition.serviceId, checks)
    : []

/** Returns the warning header, or an empty list if there are no warnings. */
export const warningHeader = (warnings: readonly string[]): HeaderList =>
  warnings.length === 0 ? [] : ['X-Muster-Warning', headerText(warnings.join(' | '))]

function cycleWarnings(serviceId: string, checks: Iterable<readonly [string, LocalCheck]>): readonly string[] {
  // Insert the service first so that every cycle containing it starts with it.
  const targets = new Map<string, string[]>([[serviceId, []]])
  for (const [, { definition }] of checks) {
    const target = definition === undefined ? undefined : aliasTarget(definition)
    if (definition === undefined || target === undefined || definition.serviceId === '') continue
    addTo(targets, definition.serviceId, target)
  }
  return aliasCycles(targets)
    .filter(cycle => cycle[0] === serviceId)
    .map(cycleMessage)
}
