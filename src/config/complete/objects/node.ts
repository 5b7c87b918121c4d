import { followService, startsProgram } from '../../../checks/schema/index.js'
import type { WrittenCheck, WrittenNode, WrittenService } from '../../../generated/types.js'
import { isNonEmpty } from '../../../lib/data/non-empty.js'
import { declaredNodeId } from '../../../model/catalog/declared.js'
import { serfHealthCheckId } from '../../../model/catalog/health.js'
import { localityError, localityField } from '../../../model/catalog/locality.js'
import { metaError } from '../../../model/catalog/meta-limits.js'
import { lengthError, maxNodeBytes } from '../../../model/catalog/name-limits.js'
import { mainAddress } from '../../../model/catalog/served-addresses.js'
import { serviceFields, type ServiceData } from '../../../model/catalog/service-fields.js'
import { quote } from '../../read/key-diagnostic.js'
import type { Path } from '../../read/keys.js'
import { listedEntries } from '../../read/listed-entries.js'
import type { CheckDefinition, NodeDefinition } from '../../types.js'
import { completeCheck, completeService, type Completed } from '../complete-definition.js'
import type { DefinitionLimits, ProblemCollector } from '../problem.js'
import { validateReachable } from '../service-problems.js'

/** The keys of services and checks that need an agent, and why. */
const withoutEffect = {
  token: 'the servers write it without a token',
  enable_tag_override: 'the API cannot change its tags',
  deregister_critical_service_after: 'what a file declares is never removed',
} as const

/** Completes an external node with its services and checks. */
export function completeNode(
  written: WrittenNode,
  problems: ProblemCollector,
  limits: DefinitionLimits,
): NodeDefinition {
  const { name, address, meta = {}, tagged_addresses: taggedAddresses = null } = written
  validateNode(written, problems)
  const contents = new NodeContents(written, problems, limits)
  for (const { kind, path, item } of listedEntries(written))
    if (kind === 'service') contents.addService(item as WrittenService, path)
    else contents.addCheck(item as WrittenCheck, path)
  return {
    kind: 'node',
    name,
    scriptPaths: contents.scriptPaths,
    node: { node: name, id: declaredNodeId(name), address, taggedAddresses, meta, ...localityField(written.locality) },
    services: contents.services,
    checks: [...contents.checks.values()],
  }
}

function validateNode(written: WrittenNode, problems: ProblemCollector): void {
  const { name, address, meta = {}, tagged_addresses: tagged = {} } = written
  const tooLong = lengthError('the node name', name, maxNodeBytes)
  if (tooLong !== undefined) problems.error(['name'], 'too-long', tooLong, 'shorten it')
  else if (!/^[\w-]{1,63}(\.[\w-]{1,63})*$/.test(name)) {
    const message = `the name ${quote(name)} may not be discoverable over DNS`
    problems.warning(['name'], 'dns-name', message, 'use up to 63 letters, digits and dashes')
  }
  validateReachable(address, ['address'], problems, 'node')
  for (const [tag, one] of Object.entries(tagged)) validateReachable(one, ['tagged_addresses', tag], problems, 'node')
  const badMeta = metaError(meta)
  if (badMeta !== undefined)
    problems.error(badMeta.key === undefined ? ['meta'] : ['meta', badMeta.key], 'bad-meta', badMeta.text)
  const badLocality = localityError(localityField(written.locality).locality)
  if (badLocality !== undefined) problems.error(['locality'], 'bad-value', badLocality)
}

/** Collects the services of a node, and then its checks. */
class NodeContents {
  readonly services: ServiceData[] = []
  readonly checks = new Map<string, CheckDefinition>()
  readonly scriptPaths: Path[] = []
  /** Includes invalid services, so that their checks cause no further errors. */
  readonly #serviceIds = new Set<string>()
  readonly #node: string
  readonly #address: string
  readonly #problems: ProblemCollector
  readonly #limits: DefinitionLimits

  constructor({ name, address, tagged_addresses }: WrittenNode, problems: ProblemCollector, limits: DefinitionLimits) {
    this.#node = name
    this.#address = mainAddress({ address, taggedAddresses: tagged_addresses })
    this.#problems = problems
    this.#limits = limits
  }

  addService(written: WrittenService, path: Path): void {
    const id = isNonEmpty(written.id) ? written.id : written.name
    const service = this.#unwrap(completeService(written, this.#limits), path)
    const checks = listedEntries(written).map(one => ({ item: one.item as WrittenCheck, path: [...path, ...one.path] }))
    for (const one of [{ item: written, path }, ...checks]) this.#warnOfAgentKeys(one.item, one.path)
    if (Object.keys(written.tags_from_checks ?? {}).length > 0) {
      const message = 'a service on an external node cannot have "tags_from_checks"'
      const hint = 'declare another instance with the tag, and give it the check'
      this.#problems.error([...path, 'tags_from_checks'], 'needs-agent', message, hint)
    }
    if (this.#serviceIds.has(id)) this.#duplicate('service', id, path)
    else if (service !== undefined) {
      this.services.push(serviceFields.read({ ...service, node: this.#node, enableTagOverride: false }))
      service.checks.forEach((check, i) => {
        this.#add(followService(check, service, this.#address), checks[i]?.path ?? path)
      })
    }
    this.#serviceIds.add(id)
  }

  addCheck(written: WrittenCheck, path: Path): void {
    const { service_id: serviceId = '' } = written
    this.#warnOfAgentKeys(written, path)
    if (serviceId !== '' && !this.#serviceIds.has(serviceId)) {
      const message = `the node ${quote(this.#node)} has no service with the id ${quote(serviceId)}`
      this.#problems.error([...path, 'service_id'], 'unknown-service', message, 'name one of its services')
    }
    const check = this.#unwrap(completeCheck(written, this.#limits), path)
    if (check !== undefined) this.#add(check, path)
  }

  #add({ deregisterCriticalServiceAfter: _never, ...check }: CheckDefinition, path: Path): void {
    if (this.checks.has(check.id)) this.#duplicate('check', check.id, path)
    // The leader removes a node that has this check but no agent.
    if (check.id === serfHealthCheckId)
      this.#problems.error(path, 'needs-agent', `the check id "${check.id}" is reserved for agents`, 'use another "id"')
    if (check.advisory === true) {
      const hint = 'move the check to the top level of the file, so that the server runs it as a check of its own'
      this.#problems.error([...path, 'advisory'], 'needs-agent', 'a check of an external node cannot be advisory', hint)
    }
    if (startsProgram(check.kind.type)) this.scriptPaths.push(path)
    this.checks.set(check.id, { ...check, token: '' })
  }

  #duplicate(noun: string, id: string, path: Path): void {
    const message = `the ${noun} id ${quote(id)} appears twice on the node ${quote(this.#node)}`
    this.#problems.error(path, 'duplicate-id', message, 'give one of them another "id"')
  }

  #warnOfAgentKeys(written: Partial<Record<keyof typeof withoutEffect, unknown>>, path: Path): void {
    for (const key of Object.keys(withoutEffect) as (keyof typeof withoutEffect)[]) {
      const message = `"${key}" has no effect on an external node: ${withoutEffect[key]}`
      if (written[key]) this.#problems.warning([...path, key], 'no-effect', message, 'remove it')
    }
  }

  #unwrap<Definition>({ definition, problems }: Completed<Definition>, path: Path): Definition | undefined {
    for (const problem of problems)
      if (problem.severity === 'error' || problem.path.at(-1) !== 'deregister_critical_service_after')
        this.#problems.list.push({ ...problem, path: [...path, ...problem.path] })
    return definition
  }
}
