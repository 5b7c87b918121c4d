import type { CheckDefinition, DeclaredCheck, ServiceDefinition } from '../../config/index.js'
import { grouped } from '../../lib/data/grouped.js'
import { OverlayMap } from '../../lib/data/overlay-map.js'
import type { Declarations, Entry, SourceKind } from '../sources/source.js'

const none: readonly never[] = []
export const noDeclarations: Declarations = { services: new Map(), checks: new Map() }

/**
 * Finds what some sources declare. Each index adds one source to the `earlier` ones, and no two sources declare the
 * same ID. A check inside a service has the position of that service.
 */
export class DeclaredIndex {
  readonly #source: SourceKind
  readonly #declared: Declarations
  readonly #earlier: DeclaredIndex | undefined
  /** The checks that are not inside a service, by service ID. */
  readonly #topLevel: ReadonlyMap<string, readonly DeclaredCheck[]>
  /** Service IDs by the IDs of the checks inside them. Built on demand, since most reloads do not need it. */
  #enclosing: Map<string, string> | undefined

  constructor(source: SourceKind, declared: Declarations, earlier?: DeclaredIndex) {
    this.#source = source
    this.#declared = declared
    this.#earlier = earlier
    this.#topLevel = grouped([...declared.checks.values()], ({ definition }) => definition.serviceId)
  }

  /** What the source that this index adds has declared. */
  get declarations(): Declarations {
    return this.#declared
  }

  /** Whether a source has a service that waits for an ID to become free. */
  get hasConflicts(): boolean {
    return (this.#declared.conflicts ?? none).length > 0 || this.#earlier?.hasConflicts === true
  }

  serviceIds(): readonly string[] {
    return (this.#earlier?.serviceIds() ?? []).concat([...this.#declared.services.keys()])
  }

  /** The IDs of the services for which another index of the same sources may return something else. */
  differingFrom(other: DeclaredIndex | undefined): readonly string[] {
    const { services, checks } = other ? other.#declared : noDeclarations
    const differing = [
      ...differingValues(this.#declared.services, services),
      ...differingValues(this.#declared.checks, checks),
    ]
    return [
      ...(this.#earlier?.differingFrom(other && other.#earlier) ?? none),
      ...differing.map(({ definition }) => ('serviceId' in definition ? definition.serviceId : definition.id)),
    ]
  }

  service(id: string): Entry<ServiceDefinition> | undefined {
    const found = this.#declared.services.get(id)
    if (found === undefined) return this.#earlier?.service(id)
    return { definition: found.definition, origin: { source: this.#source, at: found.origin } }
  }

  check(id: string): Entry<CheckDefinition> | undefined {
    const topLevel = this.#declared.checks.get(id)
    if (topLevel !== undefined)
      return { definition: topLevel.definition, origin: { source: this.#source, at: topLevel.origin } }
    const serviceId = (this.#enclosing ??= enclosingServices(this.#declared)).get(id)
    if (serviceId === undefined) return this.#earlier?.check(id)
    return this.checksOf(serviceId).find(({ definition }) => definition.id === id)
  }

  /** The checks that any source gives a service, or the node for ''. */
  checksOf(serviceId: string): Entry<CheckDefinition>[] {
    const checks = this.#earlier?.checksOf(serviceId) ?? []
    const service = this.#declared.services.get(serviceId)
    if (service !== undefined) {
      const origin = { source: this.#source, at: service.origin }
      for (const definition of service.definition.checks) checks.push({ definition, origin })
    }
    for (const { definition, origin } of this.#topLevel.get(serviceId) ?? none)
      checks.push({ definition, origin: { source: this.#source, at: origin } })
    return checks
  }
}

/** Returns the values that only one of two maps has. */
const differingValues = <Value extends object>(
  a: ReadonlyMap<string, Value>,
  b: ReadonlyMap<string, Value>,
): readonly Value[] =>
  OverlayMap.differingKeys(a, b).flatMap(key => [a.get(key), b.get(key)].filter(value => value !== undefined))

function enclosingServices({ services }: Declarations): Map<string, string> {
  const ids = new Map<string, string>()
  services.forEach(({ definition }, serviceId) => {
    for (const { id } of definition.checks) ids.set(id, serviceId)
  })
  return ids
}
