import type { CheckDefinition, DeclaredCheck, DeclaredService, ServiceDefinition } from '../../../config/index.js'
import { grouped } from '../../../lib/data/grouped.js'
import { sameData } from '../../../lib/data/plain-data.js'
import { definitionFields } from '../../../model/catalog/service-fields.js'
import type { Declarations } from '../source.js'

/** The services and checks that the config files declare. A check inside a service has the position of that service. */
export class FileEntries {
  readonly services: ReadonlyMap<string, DeclaredService>
  readonly checks: ReadonlyMap<string, DeclaredCheck>
  readonly #checksByService: ReadonlyMap<string, readonly DeclaredCheck[]>

  constructor({ services, checks }: Declarations) {
    const inServices = [...services.values()].flatMap(({ definition, origin }) =>
      definition.checks.map(check => ({ definition: check, origin })),
    )
    const all = [...inServices, ...checks.values()]
    this.services = services
    this.checks = new Map(all.map(check => [check.definition.id, check]))
    this.#checksByService = grouped(all, ({ definition }) => definition.serviceId)
  }

  checksOfService(serviceId: string): readonly DeclaredCheck[] {
    return this.#checksByService.get(serviceId) ?? []
  }

  /**
   * Whether a registration differs from the declaration of its service, or has a check that no file declares. The
   * definitions of its checks are not compared, and neither is the token.
   */
  isOtherService(declared: ServiceDefinition, registered: ServiceDefinition): boolean {
    const tagChecks = ({ tagChecks: all = [] }: ServiceDefinition) =>
      Object.fromEntries(all.map(({ tag, check }) => [tag, comparable(check)]))
    return (
      !definitionFields.equal(declared, registered, declared.enableTagOverride ? ['mesh', 'tags'] : ['mesh'])
      || !sameData(tagChecks(declared), tagChecks(registered))
      || registered.checks.some(({ id }) => !this.checks.has(id))
    )
  }
}

export const isSameCheck = (a: CheckDefinition, b: CheckDefinition): boolean =>
  a === b || sameData(comparable(a), comparable(b))

/** `status` is only the initial one, and `written` has the spelling of the file or of the request. */
const comparable = ({ token: _token, status: _status, written: _written, ...rest }: CheckDefinition) => rest

const cache = new WeakMap<Declarations, FileEntries>()

/** Builds the index once for each load, and only if a client writes to the agent. */
export function fileEntriesOf(declared: Declarations): FileEntries {
  const entries = cache.get(declared) ?? new FileEntries(declared)
  cache.set(declared, entries)
  return entries
}
