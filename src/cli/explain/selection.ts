// Describes how `dns_config.serve_critical` and `dns_config.weighted` have changed the answers for a name. Pure.
import type { DnsVerdictJson, SelectedInstanceJson } from '../../model/api/dns.js'

/** Why the answers have unhealthy instances. */
export const lastResortReason = (setting: DnsVerdictJson['ServeCritical']): string =>
  typeof setting === 'string'
    ? `fewer than ${setting} of the instances are healthy, and dns_config.serve_critical is set`
    : 'no instance is healthy, and dns_config.serve_critical is set'

export function selectionNotes({ ServeCritical, Weighted }: DnsVerdictJson): readonly string[] {
  const notes: string[] = []
  if (typeof ServeCritical === 'string')
    notes.push(
      `fewer than ${ServeCritical} of the instances are healthy, in total or in one address family, so dns_config.serve_critical adds the healthy backups, and unhealthy instances if those are too few`,
    )
  if (Weighted) notes.push('each A or AAAA answer has one address, which dns_config.weighted draws by weight')
  return notes
}

/** Returns the weight with which an instance is drawn, if it takes part in a weighted answer. */
export function drawnWeight(
  { Weighted }: DnsVerdictJson,
  selected: SelectedInstanceJson | undefined,
): { readonly Weight?: number } {
  const Weight = selected?.ZeroWeight ? 0 : selected?.Endpoint?.Weight
  return Weighted && Weight !== undefined ? { Weight } : {}
}
