import { grouped } from '../../lib/data/grouped.js'
import { didYouMean } from '../../lib/text/hint.js'
import { nearest } from '../../lib/text/nearest.js'
import { maxShown, omittedSummary } from '../read/diagnostic-limit.js'
import { quote } from '../read/key-diagnostic.js'
import type { DeclaredEntries, Diagnostic } from '../types.js'
import type { Contribution } from './contribution.js'

type Services = DeclaredEntries['services']
/** A top-level check with a `service_id`. */
export type Reference = Contribution['checks'][number]

export const serviceOf = ({ declared }: Reference): string => declared.definition.serviceId

/** Returns the checks whose service is neither in their own file nor in `services`. */
export function openReferences(contribution: Contribution, services: Services): readonly Reference[] {
  if (contribution.checks.length === 0) return contribution.checks
  const open = contribution.checks.filter(check => serviceOf(check) !== '' && !services.has(serviceOf(check)))
  if (open.length === 0) return open
  const own = new Set(contribution.services.map(({ claim }) => claim.id))
  return open.filter(check => !own.has(serviceOf(check)))
}

/** Total limit on name comparisons for suggestions. Comparing thousands with thousands would take minutes. */
const maxComparisons = 20_000

/**
 * Reports checks whose service no file declares. If the service is `registered` through the API or by a container, the
 * check works, but gets a warning, since `validate` rejects it.
 */
export function referenceDiagnostics(
  references: readonly Reference[],
  services: Services,
  registered: ReadonlySet<string>,
  isPartial: boolean,
): readonly Diagnostic[] {
  let compared = 0
  const severityOf = (check: Reference) => (isPartial || registered.has(serviceOf(check)) ? 'warning' : 'error')
  const describe = (check: Reference): Diagnostic => {
    const id = serviceOf(check)
    const { content } = check.claim.contribution
    const path = [...check.claim.path, 'service_id']
    const base = { severity: severityOf(check), at: content.locate(path), key: content.name(path) } as const
    if (registered.has(id)) {
      const message = `no file declares the service ${quote(id)}, so "muster validate" rejects this check`
      const hint = 'declare the service in a file, or register the check together with the service'
      return { ...base, code: 'undeclared-service', message, hint }
    }
    compared += services.size + registered.size
    const hint =
      compared > maxComparisons || services.has(id)
        ? 'name a service that is declared'
        : suggestion(id, [...new Set([...services.keys(), ...registered])].sort())
    return { ...base, code: 'unknown-service', message: `ServiceID ${quote(id)} does not exist`, hint }
  }
  return [...grouped(references, ({ claim }) => claim.contribution.file)].flatMap(([file, checks]) => {
    const omitted = checks.slice(maxShown)
    const errors = omitted.filter(check => severityOf(check) === 'error').length
    return [
      ...checks.slice(0, maxShown).map(describe),
      ...omittedSummary(file, { errors, warnings: omitted.length - errors }),
    ]
  })
}

function suggestion(id: string, known: readonly string[]): string {
  const near = nearest(id, known)
  if (near !== undefined) return didYouMean(near)
  const some = known.slice(0, 10).map(quote).join(', ')
  return known.length === 0
    ? 'no service is declared'
    : `the services are ${some}${known.length > 10 ? ` and ${known.length - 10} more` : ''}`
}
