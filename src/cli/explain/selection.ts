// Describes how `dns_config.serve_critical` has changed the answers for a name. Pure.
import type { DnsVerdict } from './verdict.js'

/** Why the answers have unhealthy instances. Agents up to 0.6.0 omit the setting, which is then `true`. */
export const lastResortReason = (setting: DnsVerdict['ServeCritical']): string =>
  typeof setting === 'string'
    ? `fewer than ${setting} of the instances are healthy, and dns_config.serve_critical is set`
    : 'no instance is healthy, and dns_config.serve_critical is set'

export function selectionNotes({ ServeCritical }: DnsVerdict): readonly string[] {
  if (typeof ServeCritical !== 'string') return []
  return [
    `fewer than ${ServeCritical} of the instances with the best priority are healthy, in all or in one address family, so dns_config.serve_critical adds the healthy backups, and then unhealthy instances if there are still too few`,
  ]
}
